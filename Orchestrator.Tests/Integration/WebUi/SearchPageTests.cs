using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>The requests are scripted, because a proxy needs root.</summary>
[Category("Long")]
internal sealed class SearchPageTests
{
    [Test]
    public async Task The_error_of_a_removed_stack_is_found_with_the_minute_around_it()
    {
        await using var browser = await PageBrowser.StartAsync();
        var listen = $"127.0.0.1:{ReservedPort.Next()}";
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", listen] });
        await daemon.InitAsync();
        foreach (var (stack, script) in new[] { ("shop", "echo ready; echo 'Traceback <img src=x>' >&2"), ("blog", "seq 400") })
            await RunAsync(
                "service", "create", "-q", "--name", $"{stack}_web", "--label", $"com.docker.stack.namespace={stack}",
                "sh", "-c", $"{script}; exec sleep 999");
        await RunAsync("stack", "rm", "shop");
        await Eventually.Get("the archived line", () => daemon.SwarmnetAsync("stack", "logs", "--since", "1h", "shop"), log => log.Output.Contains("ready"));

        var page = await browser.OpenAsync($"http://{listen}/logs#token={await RunAsync("user", "create", "--token", "--role", "admin", "ada")}");
        var (matches, status) = (page.GetByRole(AriaRole.Table, new() { Name = "Matches" }), page.Locator(".search-status"));
        await Expect(status).ToContainTextAsync("Only the newest 300 lines of output are shown");
        await page.GetByLabel("Text").FillAsync("traceback <");
        await page.Keyboard.PressAsync("Enter");
        await Expect(status).ToContainTextAsync("1 match in the last 24 hours");
        await Expect(matches).ToContainTextAsync("shop_web.1 on host1Traceback <img src=x>");

        await page.GetByLabel("Stack").FillAsync("blog");
        await page.Keyboard.PressAsync("Enter");
        await Expect(status).ToContainTextAsync("0 matches");
        await page.GetByLabel("Stack").FillAsync("shop");
        await page.Keyboard.PressAsync("Enter");
        await page.RouteAsync("**/access-log?*", route => route.FulfillAsync(new()
        {
            Body = $$"""{"Time":"{{TimeProvider.System.GetUtcNow():O}}","Node":"host1","Service":"shop_web","Method":"GET","Host":"shop.test","Path":"/pay","Status":500,"DurationMs":3,"Client":"192.0.2.1"}""",
        }));
        await matches.GetByRole(AriaRole.Link).First.ClickAsync();
        await Expect(matches).ToContainTextAsync(new Regex("(?s)service create.*ready.*GET shop.test/pay 500, 3 ms"));
        await Expect(matches).ToContainTextAsync("create service shop_web: ok");
        await Expect(matches).Not.ToContainTextAsync("blog");
        await Expect(page.GetByLabel("Text")).ToBeEmptyAsync();
        await PageBrowser.CheckWidthsAsync(page, "logs");

        await page.GetByLabel("From").FillAsync("2020-01-02T03:00");
        await page.GetByLabel("To", new() { Exact = true }).FillAsync("2020-01-01T03:00");
        await page.GetByRole(AriaRole.Button, new() { Name = "Search" }).ClickAsync();
        await Expect(status).ToContainTextAsync("The period is invalid");

        var reader = await browser.OpenAsync(daemon, "--read-only");
        await reader.GetByRole(AriaRole.Link, new() { Name = "Logs" }).ClickAsync();
        await Expect(reader.Locator(".search-status")).ToContainTextAsync("You have no permission to read audit entries.");
        await browser.CloseAllAsync();

        async Task<string> RunAsync(params string[] arguments) => (await daemon.SwarmnetAsync(arguments)).Succeeded();
    }
}
