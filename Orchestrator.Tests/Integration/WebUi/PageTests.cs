using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Playwright;
using Orchestrator.Control.Usage.History;
using Orchestrator.Manager.Usage.History;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>End-to-end tests of a real daemon's web UI in a real browser.</summary>
internal sealed class PageTests
{
    private const string Talk = "i=0; while sleep 0.1; do i=$((i+1)); echo line $i; done";

    private PageBrowser? _browser;
    private DaemonProcess _daemon = null!;

    [OneTimeSetUp]
    public async Task StartBrowserAsync() => _browser = await PageBrowser.StartAsync();

    [OneTimeTearDown]
    public async Task EndBrowserAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
    }

    [SetUp]
    public Task StartAsync() => StartDaemonAsync([]);

    private async Task StartDaemonAsync(ImmutableArray<string> prefix)
    {
        // A fixed port that survives restarts, as in production.
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Prefix = prefix, Hostname = "host1", MoreArguments = ["--ui-addr", $"127.0.0.1:{ReservedPort.Next()}"],
        });
        await _daemon.InitAsync();
    }

    [TearDown]
    public async Task EndAsync()
    {
        await _browser!.CloseAllAsync();
        await _daemon.DisposeAsync();
    }

    [Test]
    public async Task The_map_shows_tasks_explains_a_pending_one_and_applies_the_fix()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("web", 3, "sleep", "6000"));
        var placed = ServiceSpecs.Service("db", 1, "sleep", "6000");
        placed["TaskTemplate"]!["Placement"] = new JsonObject { ["Constraints"] = new JsonArray("node.labels.disk==ssd") };
        await _daemon.Api.CreateAsync(placed);

        var page = await OpenAsync();
        var host = page.GetByRole(AriaRole.Region, new() { Name = "host1" });
        await Expect(host.GetByRole(AriaRole.Link, new() { NameRegex = new Regex("^web\\.[1-3]: running") })).ToHaveCountAsync(3);
        var waits = page.GetByRole(AriaRole.Region, new() { NameRegex = new Regex("Needs attention") });
        await Expect(waits).ToContainTextAsync("service db has 0 of 1 replicas ready");
        await Expect(waits).ToContainTextAsync("requires node.labels.disk==ssd, the node has no value");
        await waits.GetByRole(AriaRole.Button, new() { Name = "Apply fix" }).ClickAsync();
        await Dialog(page, "Run").ClickAsync();
        await Expect(page.GetByText("No problems")).ToBeVisibleAsync();
        await Expect(host.GetByRole(AriaRole.Link, new() { NameRegex = new Regex("^db\\.1: running") })).ToBeVisibleAsync();
    }

    [Test]
    public async Task The_tasks_of_a_service_show_the_primary()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("db", 2, "sleep", "6000"));
        var page = await OpenAsync("services/db");
        (await _daemon.SwarmnetAsync(
            "service", "update", "-d", "--env-add", "SLOT={{.Task.Slot}}", "--primary-cmd", "test $SLOT = 2", "db"))
            .Succeeded();
        var role = page.GetByRole(AriaRole.Cell, new() { Name = "primary", Exact = true });
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { Has = role })).ToContainTextAsync("db.2");
        Assert.That((await _daemon.SwarmnetAsync("service", "ps", "db")).Succeeded(), Does.Match(@"db\.2 .* primary"));
    }

    [Test]
    public async Task A_failure_shows_its_output_until_a_later_revision_fixes_it()
    {
        var service = ServiceSpecs.Service("db", 2, "sh", "-c", "test -n \"$FIXED\" && exec sleep 6000; echo no password; exit 1");
        service["TaskTemplate"]!["RestartPolicy"] = new JsonObject { ["Condition"] = "none" };
        await _daemon.Api.CreateAsync(service);
        var page = await OpenAsync();
        await Expect(page.GetByText("has 0 of 2 replicas ready")).ToBeVisibleAsync();
        await Expect(page.GetByLabel("Last log lines")).ToHaveTextAsync("no password");

        (await _daemon.SwarmnetAsync("service", "update", "-d", "--update-parallelism", "0", "--env-add", "FIXED=1", "db")).Succeeded();
        await Expect(page.GetByText("No problems")).ToBeVisibleAsync();
    }

    [Test]
    public async Task The_usage_tab_plots_the_history_with_its_gaps_and_marks()
    {
        // With these capabilities, a domain would start a proxy and take port 80 of this machine.
        await _daemon.DisposeAsync();
        await StartDaemonAsync(Environment.IsPrivilegedProcess ? ["setpriv", "--bounding-set=-net_admin,-sys_admin"] : []);
        var spec = ServiceSpecs.Service("web", 0, "sleep", "6000");
        spec["Labels"] = JsonNode.Parse("""{"swarmnet.domain":"web.test","swarmnet.domain.port":"80","swarmnet.domain.tls":"off"}""");
        var id = new ServiceId(await _daemon.Api.CreateAsync(spec));
        var key = HistoryRow.KeyOf(id);
        await _daemon.TerminateAsync();
        using (var history = new HistoryStore(Path.Combine(_daemon.DataDirectory, "history"), TimeProvider.System, NullLogger.Instance))
        {
            var start = HistoryTier.Floor(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - 3600, 60);
            List<HistoryRow> rows =
            [
                HistoryRow.Of(key, [1.5f, 1 << 26, 0, 0, 0, 3, 1, 1 << 25, 1, 0, 0]),
                HistoryRow.Of(key, ChartAnnotation.Scaling(start, 1, 3).MergeWith(ChartAnnotation.Deployment(start, 7))),
            ];
            var responses = new ResponseSeries(id);
            responses.Add(new ResponseRates { Errors = 2, Buckets = [0, 0, 8] });
            responses.EndStep(rows);
            history.Append(HistoryTier.All[1], start, rows.OrderBy(row => row.Key).ToArray());
        }
        await _daemon.StartAgainAsync();
        var page = await OpenAsync("services/web");
        Assert.That(await page.EvaluateAsync<bool>("performance.getEntries().some(entry => entry.name.includes('uplot'))"), Is.False);

        await page.GetByRole(AriaRole.Link, new() { Name = "Usage" }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "6h" }).ClickAsync();

        await Expect(page.GetByText("Deployed revision 7. Scaled from 1 to 3.")).ToBeVisibleAsync();
        var cpu = page.GetByRole(AriaRole.Figure).Filter(new() { HasText = "CPU (cores)" });
        await Expect(cpu).ToContainTextAsync("max 1.5");
        await Expect(cpu.Locator("canvas")).ToBeVisibleAsync();
        await cpu.GetByRole(AriaRole.Application).PressAsync("Home");
        await Expect(cpu).ToContainTextAsync("Used no data");
        await Expect(page.GetByRole(AriaRole.Figure).Filter(new() { HasText = "Requests per second" })).ToContainTextAsync("Errors (5xx)");
        await Expect(page.GetByRole(AriaRole.Figure).Filter(new() { HasText = "Latency" })).ToContainTextAsync("max 4.88 ms");
    }

    [Test]
    public async Task The_volumes_view_shows_the_users_of_a_volume_and_why_its_backup_failed()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        var file = Path.Combine(_daemon.Scratch, "password");
        await File.WriteAllTextAsync(file, "password");
        (await _daemon.SwarmnetAsync("secret", "create", "restic", file)).Succeeded();
        var service = ServiceSpecs.Service("db", 1, "sleep", "6000");
        service["TaskTemplate"]!["ContainerSpec"]!["Mounts"] = JsonNode.Parse("""[{"Type":"volume","Source":"data","Target":"/mnt"}]""");
        await _daemon.Api.CreateAsync(service);
        await _daemon.Api.WaitRunningAsync("db", 1);
        (await _daemon.SwarmnetAsync(
            "volume", "backup", "--repository", file, "--password-secret", "restic", "--schedule", "@yearly", "data")).Succeeded();
        Assert.That((await _daemon.SwarmnetAsync("volume", "backup", "data")).ExitCode, Is.EqualTo(1), "the repository is a file");

        var row = (await OpenAsync("volumes")).GetByRole(AriaRole.Row).Filter(new() { HasText = "db.1" });
        await Expect(row).ToContainTextAsync(new Regex("data.*host1.*in use.*never 1 failure.*Node host1: restic.*in \\d+ "));
    }

    [Test]
    public async Task A_compose_file_is_previewed_and_then_deployed()
    {
        var page = await OpenAsync("deploy");
        await page.GetByLabel("Stack name").FillAsync("shop");
        await page.GetByLabel("Compose file").FillAsync("""
            services:
              worker:
                image: sh
                command: ["-c", "cat $$SWARMNET_SECRETS/key; echo; sleep 6000"]
                secrets: [key]
                network_mode: host
            secrets:
              key: { file: ./key.txt }
            """);
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("key.txt");
        await Expect(page.Confirmation()).ToBeDisabledAsync();
        await page.Keyboard.PressAsync("Escape");
        Assert.That((await _daemon.Api.ReadAsync("/services")).AsArray(), Is.Empty, "a file is missing");

        await page.Locator("input[type=file]").SetInputFilesAsync(new FilePayload
        {
            Name = "key.txt", MimeType = "text/plain", Buffer = "open sesame"u8.ToArray(),
        });
        await Expect(page.Button("Remove the file key.txt")).ToBeVisibleAsync();
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("+ service shop_worker");
        Assert.That((await _daemon.Api.ReadAsync("/services")).AsArray(), Is.Empty, "it only tells");
        await page.ConfirmAsync();
        await Eventually.Get("what the task read in its secret",
            async () => (await _daemon.SwarmnetAsync("service", "logs", "--raw", "shop_worker")).Succeeded(),
            log => log == "open sesame");
    }

    [TestCase("latin1")]
    [TestCase("utf-16")]
    [Category("Long")]
    public async Task A_dropped_compose_file_in_an_unknown_encoding_is_refused(string encoding)
    {
        var file = Path.Combine(_daemon.Scratch, "compose.yml");
        await File.WriteAllBytesAsync(file, System.Text.Encoding.GetEncoding(encoding).GetBytes("services: {} # Café\n"));

        var page = await OpenAsync("deploy");
        await page.DropAsync(file);
        await Expect(page.GetByText("compose.yml is not UTF-8 or UTF-16 text")).ToBeVisibleAsync();
        await Expect(page.GetByLabel("Compose file")).ToHaveValueAsync("");
    }

    /// <summary>Uses Windows encodings, a binary file and a nested file, among many unrelated files.</summary>
    [Test]
    [Category("Long")]
    public async Task A_folder_is_dropped_and_deployed_with_the_files_that_its_compose_file_names()
    {
        var folder = Directory.CreateDirectory(Path.Combine(_daemon.Scratch, "shop")).FullName;
        Directory.CreateDirectory(Path.Combine(folder, "conf"));
        var source = Directory.CreateDirectory(Path.Combine(folder, "src")).FullName;
        for (var i = 0; i < 300; i++)
            await File.WriteAllTextAsync(Path.Combine(source, $"{i}.code"), "x");
        await File.WriteAllTextAsync(Path.Combine(folder, "compose.yml"), """
            services:
              worker:
                image: sh
                command: ["-c", "echo $$NAME; od -An -tx1 $$SWARMNET_SECRETS/key; sleep 6000"]
                env_file: [conf/worker.env]
                secrets: [key]
                network_mode: host
            secrets:
              key: { file: ./key.bin }
            """, System.Text.Encoding.Unicode);
        await File.WriteAllTextAsync(Path.Combine(folder, "conf", "worker.env"), "NAME=Zoë\r\n");
        await File.WriteAllBytesAsync(Path.Combine(folder, "key.bin"), [0, 255, 254, 10]);

        var page = await OpenAsync("deploy");
        await page.DropAsync(folder);
        await Expect(page.GetByLabel("Stack name")).ToHaveValueAsync("shop");
        await Expect(page.GetByLabel("Compose file")).ToHaveValueAsync(new Regex("^services:"));
        var sent = "";
        page.Request += (_, request) => sent += request.PostData;
        await page.Button("Preview and deploy").ClickAsync();
        await page.ConfirmAsync();
        Assert.That(sent, Does.Contain("key.bin").And.Not.Contain(".code"));
        await Eventually.Get("what the task has of its files",
            async () => (await _daemon.SwarmnetAsync("service", "logs", "--raw", "shop_worker")).Succeeded(),
            log => log == "Zoë\n 00 ff fe 0a");
    }

    [Test]
    public async Task Files_dropped_without_their_folders_are_matched_by_name()
    {
        var compose = Path.Combine(_daemon.Scratch, "stack.yaml");
        var site = Path.Combine(_daemon.Scratch, "site.txt");
        await File.WriteAllTextAsync(compose, "services: {web: {image: sh, configs: [site, more]}}\nconfigs:\n  site: { file: ./conf/site.txt }\n  more: { file: more.txt }\n");
        await File.WriteAllTextAsync(site, "hello");
        var page = await OpenAsync("deploy");
        await page.DropAsync(compose, site);
        await page.GetByLabel("Stack name").FillAsync("loose");
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("more.txt");
        await Expect(page.Preview()).Not.ToContainTextAsync("site.txt");
    }

    [Test]
    public async Task A_service_is_scaled_by_the_command_that_is_shown_and_rolled_back_from_its_history()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("web", 1, "sleep", "6000"));
        var page = await OpenAsync("services/web");
        await page.GetByRole(AriaRole.Button, new() { Name = "Scale" }).ClickAsync();
        await page.GetByRole(AriaRole.Spinbutton).FillAsync("3");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("swarmnet service scale web=3");
        await Dialog(page, "Scale").ClickAsync();
        await Expect(page.GetByText("Done.")).ToBeVisibleAsync();
        await page.Keyboard.PressAsync("Escape");
        await Expect(page.GetByText("3/3")).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Link, new() { Name = "History" }).ClickAsync();
        await Expect(page.GetByText("Replicas")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Roll back to this revision" }).ClickAsync();
        await Dialog(page, "Roll back").ClickAsync();
        await Expect(page.GetByText("Done.")).ToBeVisibleAsync();
        Assert.That(await _daemon.Api.RunningAsync("web"), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task Removing_a_service_needs_its_name()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("web", 1, "sleep", "6000"));
        var page = await OpenAsync("services/web");
        await page.GetByRole(AriaRole.Button, new() { Name = "Remove" }).ClickAsync();
        await Expect(Dialog(page, "Remove")).ToBeDisabledAsync();
        await page.GetByLabel("Type web to confirm").FillAsync("web");
        await Dialog(page, "Remove").ClickAsync();
        await Expect(page.GetByText("There is no such service.")).ToBeVisibleAsync();
    }

    [Test]
    public async Task Logs_come_live_and_are_searched()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("talk", 2, "sh", "-c", Talk));
        var page = await OpenAsync("services/talk/logs");
        var log = Log(page);
        await Expect(log).ToContainTextAsync("talk.2line ");
        var lines = log.GetByText(new Regex("^line "));
        await Expect(lines.Nth(await lines.CountAsync() + 20)).ToBeAttachedAsync();
        await page.GetByLabel("Search in the logs").FillAsync("LINE 7");
        await Expect(log.GetByText(new Regex("^line 7"))).Not.ToHaveCountAsync(0);
        await Expect(log.GetByText(new Regex("^line [^7]"))).ToHaveCountAsync(0);
        await page.GetByLabel("Regular expression").CheckAsync();
        await page.GetByLabel("Search in the logs").FillAsync("(broken");
        await Expect(page.GetByText(new Regex("^regex: "))).ToBeVisibleAsync();
    }

    /// <summary>Colour and link escapes are stripped, and text overwritten by a carriage return is kept.</summary>
    [Test]
    public async Task Logs_are_read_without_a_terminal()
    {
        const string Coloured = @"printf '\033[31mred\033[0m \033]8;;http://x\033\\link\033]8;;\033\\ 10%%\r20%%\n'; sleep 6000";
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("talk", 1, "sh", "-c", Coloured));
        var page = await OpenAsync("services/talk/logs");
        await Expect(Log(page).GetByText("red link 10% 20%", new() { Exact = true })).ToBeVisibleAsync();
    }

    [Test]
    public async Task User_supplied_HTML_is_escaped()
    {
        const string Bad = "<img src=x onerror=document.title='stolen'>";
        var service = ServiceSpecs.Service("talk", 1, "sh", "-c", $"while sleep 0.1; do echo \"{Bad}\"; done");
        service["Labels"] = new JsonObject { ["note"] = Bad };
        await _daemon.Api.CreateAsync(service);
        (await _daemon.SwarmnetAsync("node", "update", "--label-add", $"note={Bad}", "host1")).Succeeded();
        var page = await OpenAsync("services/talk/settings");
        await Expect(page.GetByText($"note={Bad}")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Link, new() { Name = "Logs" }).ClickAsync();
        await Expect(page.GetByText(Bad).First).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { NameRegex = new Regex("^Nodes") }).ClickAsync();
        await Expect(page.GetByText($"note={Bad}")).ToBeVisibleAsync();
        await Expect(page.Locator("img")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_lost_connection_is_shown_and_restored_when_the_daemon_returns()
    {
        var page = await OpenAsync("services");
        await Expect(page.GetByText("There are no services yet.")).ToBeVisibleAsync();
        await _daemon.Kill9Async();
        await Expect(page.GetByText("showing the last known state")).ToBeVisibleAsync();
        await _daemon.StartAgainAsync();
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("web", 1, "sleep", "6000"));
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "web 1/1" })).ToBeVisibleAsync();
        await Expect(page.GetByText("showing the last known state")).ToHaveCountAsync(0);
    }

    /// <summary>A browser allows six connections per host, shared by all tabs.</summary>
    [Test]
    [Category("Long")]
    public async Task Many_tabs_with_logs_leave_connections_for_the_one_that_is_seen()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("talk", 1, "sh", "-c", Talk));
        var page = await OpenAsync("services/talk/logs");
        var first = page;
        for (var i = 0; i < 6; i++)
        {
            await Expect(Log(page)).ToContainTextAsync("line ");
            await HideAsync(page, true);
            page = await page.Context.NewPageAsync();
            await page.GotoAsync(first.Url);
        }
        await Expect(Log(page)).ToContainTextAsync("line ");
        var before = await NumbersAsync();
        await HideAsync(first, false);
        await Expect(Log(first)).ToContainTextAsync($"line {before[^1] + 20}");
        var after = await NumbersAsync();
        Assert.That(after, Is.EqualTo(Enumerable.Range(before[0], after.Length)), "it goes on where it was");

        async Task<int[]> NumbersAsync() => [.. (await Log(first).GetByText(new Regex("^line ")).AllTextContentsAsync())
            .Select(line => int.Parse(line["line ".Length..], System.Globalization.CultureInfo.InvariantCulture))];
    }

    [Test]
    public async Task A_read_only_user_has_no_button_that_changes_anything()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("web", 1, "sleep", "6000"));
        var page = await OpenAsync("services/web", "--read-only");
        await Expect(page.GetByText("read-only", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(page.GetByText("1/1")).ToBeVisibleAsync();
        Assert.That(await page.GetByRole(AriaRole.Button).AllInnerTextsAsync(), Is.EqualTo((string[])["Skip to content", "Sign out"]));
    }

    [Test]
    public async Task A_revoked_token_leads_to_the_page_to_sign_in_with()
    {
        var page = await OpenAsync("nodes");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "host1" })).ToBeVisibleAsync();
        var token = (await _daemon.SwarmnetAsync("ui", "--ls")).Succeeded().Split('\n')[1].Split(' ')[0];
        (await _daemon.SwarmnetAsync("ui", "--revoke", token)).Succeeded();
        await Expect(page.GetByLabel("URL or token")).ToBeVisibleAsync();
        await Expect(page.GetByText("The token has expired or was revoked.")).ToBeVisibleAsync();

        var address = (await _daemon.SwarmnetAsync("ui", "--no-open")).Succeeded();
        await page.GetByLabel("URL or token").FillAsync(address);
        await page.GetByRole(AriaRole.Button, new() { Name = "Sign in" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "host1" })).ToBeVisibleAsync();
        Assert.That(page.Url, Does.EndWith("/nodes"), "back where it was");
    }

    [Test]
    public async Task A_reload_during_sign_in_does_not_lose_the_token()
    {
        var address = (await _daemon.SwarmnetAsync("ui", "--no-open")).Succeeded();
        var page = await _browser!.OpenAsync("about:blank");
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // The first sign-in request is never answered.
        await page.RouteAsync("**/session", route => held.TrySetResult() ? Task.CompletedTask : route.ContinueAsync());
        await page.GotoAsync(address);
        await held.Task.WaitAsync(TimeSpan.FromMinutes(1));

        await page.ReloadAsync();

        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "host1" })).ToBeVisibleAsync();
        Assert.That(page.Url, Does.Not.Contain("token"));
    }

    [Test]
    public async Task An_open_page_retries_a_new_token_after_a_failed_request()
    {
        var page = await OpenAsync("nodes");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "host1" })).ToBeVisibleAsync();
        var address = new Uri((await _daemon.SwarmnetAsync("ui", "--no-open", "--read-only")).Succeeded());
        var attempts = 0;
        await page.RouteAsync("**/session", route => route.Request.Method == "POST" && ++attempts == 1
            ? route.AbortAsync()
            : route.ContinueAsync());

        await page.GotoAsync(page.Url + address.Fragment);

        await Expect(page.GetByText("read-only", new() { Exact = true })).ToBeVisibleAsync();
        Assert.That(page.Url, Does.EndWith("/nodes"));
    }

    [Test]
    public async Task The_map_is_filtered_and_walked_through_with_the_keyboard()
    {
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("web", 2, "sleep", "6000"));
        await _daemon.Api.CreateAsync(ServiceSpecs.Service("db", 1, "sleep", "6000"));
        var page = await OpenAsync();
        var cells = page.GetByLabel("Tasks", new() { Exact = true }).GetByRole(AriaRole.Link);
        await Expect(cells).ToHaveCountAsync(3);
        await page.Keyboard.PressAsync("/");
        await page.Keyboard.TypeAsync("service:web");
        await Expect(cells).ToHaveCountAsync(2);
        await cells.First.FocusAsync();
        await page.Keyboard.PressAsync("ArrowRight");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "web.2" })).ToBeFocusedAsync();
    }

    /// <param name="place">a path within the web UI</param>
    private async Task<IPage> OpenAsync(string place = "", params string[] arguments)
    {
        var page = await _browser!.OpenAsync(_daemon, arguments);
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Map" })).ToBeVisibleAsync();
        if (place.Length > 0)
            await page.GotoAsync(new Uri(new Uri(page.Url), place).AbsoluteUri);
        return page;
    }

    /// <summary>Simulates a tab switch, because a headless browser treats every tab as visible.</summary>
    private static async Task HideAsync(IPage page, bool isHidden) => await page.EvaluateAsync("""
        value => {
            Object.defineProperty(document, 'hidden', { value, configurable: true });
            document.dispatchEvent(new Event('visibilitychange'));
        }
        """, isHidden);

    private static ILocator Log(IPage page) => page.GetByRole(AriaRole.List, new() { Name = "Log", Exact = true });

    private static ILocator Dialog(IPage page, string button) =>
        page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = button, Exact = true });
}
