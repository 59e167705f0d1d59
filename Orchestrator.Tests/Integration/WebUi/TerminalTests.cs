using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>The web UI's terminal in a real browser. <see cref="PageBrowser"/> fails on any violation of the content security policy.</summary>
[Category("Long")]
internal sealed class TerminalTests
{
    [Test]
    public async Task A_writable_token_gets_a_shell_until_it_is_revoked()
    {
        await using var browser = await PageBrowser.StartAsync();
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Hostname = "host1", MoreArguments = ["--ui-addr", $"127.0.0.1:{ReservedPort.Next()}"],
        });
        await daemon.InitAsync();
        (await daemon.SwarmnetAsync("service", "create", "--name", "web", "--env", $"HOME={daemon.Scratch}", "sleep", "6000")).Succeeded();
        var task = (string)(await daemon.Api.ReadAsync("/swarmnet/v1/tasks/web/exec"))["ID"]!;
        var page = await OpenAsync();
        var token = (await daemon.SwarmnetAsync("ui", "--ls")).Succeeded().Split('\n')[1].Split(' ')[0];
        Assert.That(await page.EvaluateAsync<bool>("performance.getEntries().some(entry => entry.name.includes('xterm'))"), Is.False);

        await page.GetByRole(AriaRole.Button, new() { Name = "Open terminal" }).ClickAsync();
        var screen = page.Locator(".xterm-rows");
        await Expect(screen).ToContainTextAsync(new Regex("[$#]"));
        // More output than one window of credit, then a palette colour and a true colour.
        await page.Keyboard.TypeAsync("seq 200000; printf '\\33[31m%s \\33[38;2;1;2;3m%s\\33[m\\n' r$((1+1)) t$((1+2))\n");
        await Expect(screen.GetByText("r2", new() { Exact = true })).ToHaveCSSAsync("color", "rgb(204, 0, 0)");
        await Expect(screen.GetByText("t3", new() { Exact = true })).ToHaveCSSAsync("color", "rgb(1, 2, 3)");
        await page.Keyboard.TypeAsync("exit 4\n");
        await Expect(page.GetByText("The shell exited with code 4.")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Reconnect" }).ClickAsync();
        await Eventually.True("a new shell", HasShell);

        var viewer = await OpenAsync("--read-only");
        await Expect(viewer.GetByRole(AriaRole.Button, new() { Name = "Open terminal" })).ToHaveCountAsync(0);

        (await daemon.SwarmnetAsync("ui", "--revoke", token)).Succeeded();
        await Eventually.True("the end of the shell", () => Programs.With($"task-access {daemon.DataDirectory}").IsEmpty);
        await browser.CloseAllAsync();

        bool HasShell() => Programs.With($"task-access {daemon.DataDirectory}").Any(helper => !Programs.ChildrenOf(helper).IsEmpty);

        async Task<IPage> OpenAsync(params string[] arguments)
        {
            var opened = await browser.OpenAsync(daemon, arguments);
            await Expect(opened.GetByRole(AriaRole.Heading, new() { Name = "Map" })).ToBeVisibleAsync();
            await opened.GotoAsync(new Uri(new Uri(opened.Url), $"tasks/{task}").AbsoluteUri);
            await Expect(opened.GetByRole(AriaRole.Heading, new() { Name = "web.1" })).ToBeVisibleAsync();
            return opened;
        }
    }
}
