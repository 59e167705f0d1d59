using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Orchestrator.Tests.Integration.Plugins;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

internal sealed class PluginPageTests
{
    [Test]
    public async Task Only_an_administrator_enables_inspects_sets_and_disables_a_plugin()
    {
        using var plugins = new SamplePlugins("require-limits");
        await using var browser = await PageBrowser.StartAsync();
        var listen = $"127.0.0.1:{ReservedPort.Next()}";
        await using var daemon = await DaemonProcess.StartAsync(
            new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", listen, "--plugin-dir", plugins.Folder] });
        await daemon.InitAsync();
        var page = await browser.OpenAsync(daemon);
        var link = page.GetByRole(AriaRole.Link, new() { Name = "Plugins" });
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Events" })).ToBeVisibleAsync();
        await Expect(link).ToHaveCountAsync(0);

        var issued = (await daemon.Api.PostAsync(
            "/swarmnet/v1/users", JsonNode.Parse("""{"Name":"root","Roles":["admin"],"Credential":{"Kind":"token"}}"""))).Succeeded();
        await Button("Sign out").ClickAsync();
        await page.GetByLabel("URL or token").FillAsync((string)issued["Token"]!);
        await Button("Sign in").ClickAsync();
        await link.ClickAsync();

        await Button("Enable").ClickAsync();
        await page.GetByLabel("max-mib").FillAsync("64");
        await SubmitAsync("Enable", "Saved.");
        await Button("Inspect").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Table, new() { Name = "Settings" })).ToContainTextAsync("64");
        await Expect(page.GetByRole(AriaRole.Table, new() { Name = "Nodes" })).ToContainTextAsync("host1");

        await Button("Settings").ClickAsync();
        await page.GetByLabel("While the plugin is unavailable").SelectOptionAsync("allow");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("swarmnet plugin set require-limits --on-failure=allow");
        await SubmitAsync("Save", "Saved.");
        await Button("Disable").ClickAsync();
        await SubmitAsync("Disable", "Done.");
        await Expect(page.GetByText("disabled")).ToBeVisibleAsync();
        Assert.That((string?)(await daemon.Api.ReadAsync("/swarmnet/v1/plugins/require-limits"))["OnFailure"], Is.EqualTo("allow"));
        await browser.CloseAllAsync();

        ILocator Button(string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

        async Task SubmitAsync(string verb, string outcome)
        {
            await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = verb, Exact = true }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync(outcome);
            await page.Keyboard.PressAsync("Escape");
        }
    }
}
