using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Orchestrator.Contracts;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>The large graph has scripted rates, because a proxy needs root.</summary>
internal sealed class TrafficPageTests
{
    [Test]
    public async Task Domains_are_links_and_the_graph_of_fifty_services_is_readable_with_the_keyboard()
    {
        await using var browser = await PageBrowser.StartAsync();
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            // With these capabilities, a domain would start a proxy and take ports 80 and 443 of this machine.
            Prefix = Environment.IsPrivilegedProcess ? ["setpriv", "--bounding-set=-net_admin,-sys_admin"] : [],
            MoreArguments = ["--ui-addr", "127.0.0.1:0"],
        });
        await daemon.InitAsync();
        var page = await browser.OpenAsync(daemon, "--read-only");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Events" })).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Traffic" })).ToHaveCountAsync(0);
        (await daemon.SwarmnetAsync(
            "service", "create", "-d", "--name", "shop", "--replicas", "0", "--domain", "shop.test", "--domain", "*.shop.test",
            "--domain-tls", "internal", "--domain-port", "80", "--no-resolve-image", "sleep", "60")).Succeeded();
        await page.GetByRole(AriaRole.Link, new() { Name = "Traffic" }).ClickAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "shop" }).ClickAsync();
        var domains = page.GetByRole(AriaRole.Region, new() { Name = "Domains" });
        await Expect(domains.GetByRole(AriaRole.Link)).ToHaveAttributeAsync("href", "https://shop.test");
        await Expect(domains).ToContainTextAsync("internal CA");

        var body = JsonSerializer.Serialize(new TrafficDto { Services = [.. Enumerable.Range(1, 50).Select(Service)] }, TrafficJson.Wire.TrafficDto);
        await page.RouteAsync("**/swarmnet/v1/traffic", route => route.FulfillAsync(new() { Body = body }));
        await page.GetByRole(AriaRole.Link, new() { Name = "Traffic" }).ClickAsync();
        var graph = page.GetByRole(AriaRole.Region, new() { Name = "Call graph" });
        await Expect(graph.GetByRole(AriaRole.Link)).ToHaveCountAsync(50);
        Assert.That(await graph.EvaluateAsync<int>("""
            graph => {
                const all = [...graph.querySelectorAll('li, text')].map(one => one.getBoundingClientRect());
                return all.filter(a => all.some(b => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom)).length;
            }
            """), Is.Zero, "boxes and labels that overlap");
        await graph.GetByRole(AriaRole.Img, new() { NameRegex = new Regex("^Gateway. Calls app1, ") }).FocusAsync();
        await page.Keyboard.PressAsync("Tab");
        await Expect(page.Locator(":focus")).ToHaveAccessibleNameAsync(
            new Regex("^app1. From Gateway: 10 requests per second, 0% errors, P95 12 ms. Calls app9"));
        await page.GetByRole(AriaRole.Searchbox).FillAsync("app7");
        await Expect(page.GetByRole(AriaRole.Table, new() { Name = "Calls" }).GetByRole(AriaRole.Row).Nth(1))
            .ToHaveTextAsync(new Regex(@"app7\s*Gateway\s*70\s*10%"));
        await browser.CloseAllAsync();
    }

    /// <summary>Eight front ends, with chains, shared back ends and a cycle.</summary>
    private static ServiceTrafficDto Service(int number)
    {
        var rates = new RequestRatesDto { Requests = number * 10, Errors = number % 7 == 0 ? number : 0, P95Ms = number * 12 };
        int[] callers = number <= 8 ? [] : number == 10 ? [2, 3, 4, 30] : number <= 29 ? [((number - 1) % 8) + 1] : [number - 20, 1];
        return new()
        {
            Name = $"app{number}",
            EjectedTasks = number == 7 ? ["app7.2"] : [],
            Callers = number <= 8
                ? [new() { Kind = "gateway", Name = "gateway", Rates = rates }]
                : [.. callers.Select(caller => new CallerTrafficDto { Kind = "service", Name = $"app{caller}", Rates = rates })],
        };
    }
}
