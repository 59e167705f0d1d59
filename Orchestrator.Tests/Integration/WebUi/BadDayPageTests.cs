using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>A rollback, a restore and a rotation in a real browser. A viewer sees each, and a deployer performs it.</summary>
[Category("Long")]
internal sealed class BadDayPageTests
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    private readonly ConcurrentQueue<string> _refused = new();
    private readonly Dictionary<string, string> _tokens = [];
    private PageBrowser? _browser;
    private DaemonProcess? _daemon;
    private string _address = "";

    private string Scratch => _daemon!.Scratch;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _browser = await PageBrowser.StartAsync();
        var listen = $"127.0.0.1:{ReservedPort.Next()}";
        _address = $"http://{listen}/";
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", listen] });
        await _daemon.InitAsync();
        await SwarmnetAsync("role", "create", "process-deployer", "--from", "deployer", "--allow", "use:process-runtime");
        _tokens["viewer"] = await SwarmnetAsync("user", "create", "--token", "--role", "viewer", "viewer");
        _tokens["deployer"] = await SwarmnetAsync("user", "create", "--token", "--role", "process-deployer", "deployer");
    }

    [TearDown]
    public async Task ClosePagesAsync()
    {
        await _browser!.CloseAllAsync();
        string[] refused = [.. _refused];
        _refused.Clear();
        Assert.That(refused, Is.Empty, "denied requests fill the audit log");
    }

    [OneTimeTearDown]
    public async Task EndAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [Test]
    public async Task A_failed_deployment_shows_its_output_and_is_rolled_back_after_a_preview()
    {
        if (Programs.Find("git") is null)
            Assert.Ignore("needs git");
        (await DeployAsync("true", version: 1, "Open the shop")).Succeeded();
        Assert.That((await DeployAsync($"echo 'no column {Markup}'; exit 1", version: 2, $"Add {Markup}")).ExitCode, Is.EqualTo(6));

        var viewer = await SignInAsync("viewer", "");
        var problems = viewer.GetByRole(AriaRole.Region, new() { Name = "Needs attention" });
        await Expect(viewer.GetByRole(AriaRole.Group, new() { Name = "Tasks" })).ToContainTextAsync("shop_web.1");
        await Expect(problems).ToContainTextAsync("shop_migrate");
        await Expect(problems.GetByRole(AriaRole.Listitem)).ToHaveCountAsync(1);
        await PageBrowser.CheckWidthsAsync(viewer, "map");
        await problems.GetByRole(AriaRole.Link, new() { Name = "shop", Exact = true }).ClickAsync();
        await Expect(viewer.GetByLabel("Last log lines")).ToHaveTextAsync($"no column {Markup}");
        await Expect(Revision(viewer, 2)).ToContainTextAsync(new Regex($"failed.*by local administrator.*Add {Regex.Escape(Markup)}.*VERSION=<hidden>.*VERSION=<hidden>"));
        await Expect(viewer.GetByRole(AriaRole.Table, new() { Name = "One-shots" })).ToContainTextAsync("shop_migratefailed");
        await Expect(viewer.Locator("main img")).ToHaveCountAsync(0);
        await Expect(viewer.GetByRole(AriaRole.Main).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);

        var deployer = await SignInAsync("deployer", "stacks/shop");
        await Expect(deployer.GetByLabel("Last log lines")).ToBeVisibleAsync();
        await PageBrowser.CheckWidthsAsync(deployer, "stack");
        await Button(deployer, "Roll back").ClickAsync();
        await Expect(deployer.GetByLabel("Preview")).ToContainTextAsync(
            new Regex("(?s)The target is revision 1.*shop_web.*VERSION=<hidden>.*VERSION=<hidden>.*shop_migrate.* skipped"));
        await PageBrowser.CheckWidthsAsync(deployer, "rollback");
        Assert.That(await SwarmnetAsync("stack", "history", "shop"), Does.Not.Contain("rollback"));
        Assert.That(await SwarmnetAsync("audit"), Does.Not.Contain("rollback service"));
        await SubmitAsync(deployer, "Roll back", "swarmnet stack rollback shop");

        await Expect(Revision(viewer, 3)).ToContainTextAsync(new Regex("deployed.*by deployer.*rollback to revision 1.*Open the shop"));
        await Expect(problems).ToHaveCountAsync(0);
        Assert.That(await SwarmnetAsync("audit"), Does.Match("deployer .*rollback service"));
    }

    [Test]
    public async Task A_volume_is_backed_up_and_restored_after_its_name_is_typed()
    {
        if (Programs.Find("restic") is null || !Environment.IsPrivilegedProcess)
            Assert.Ignore("needs restic and root");
        var rows = Path.Combine(Directory.CreateDirectory($"{Scratch}/data").FullName, "rows");
        await File.WriteAllTextAsync($"{Scratch}/password", "correct horse");
        await SwarmnetAsync("secret", "create", "restic", $"{Scratch}/password");
        await SwarmnetAsync(
            "service", "create", "-q", "--name", "db", "--mount", $"source=data,target={Scratch}/data", "sleep", "6000");
        await SwarmnetAsync("exec", "db", "sh", "-c", $"echo first >{rows}");
        await SwarmnetAsync("volume", "backup", "--repository", $"{Scratch}/backups", "--password-secret", "restic", "--consistency", "live", "data");

        var deployer = await SignInAsync("deployer", "volumes");
        await deployer.GetByRole(AriaRole.Link, new() { Name = "data", Exact = true }).ClickAsync();
        await Button(deployer, "Back up now").ClickAsync();
        await SubmitAsync(deployer, "Back up", "swarmnet volume backup data");
        var snapshot = await SwarmnetAsync("volume", "snapshots", "-q", "data");
        await SwarmnetAsync("exec", "db", "sh", "-c", $"echo second >{rows}");

        var viewer = await SignInAsync("viewer", "volumes/data");
        await Expect(viewer.GetByRole(AriaRole.Table, new() { Name = "Snapshots" })).ToContainTextAsync(snapshot);
        await Expect(viewer.GetByRole(AriaRole.Main)).ToContainTextAsync(new Regex(@"Last verification\d+ \w+ ago intact"));
        await Expect(viewer.GetByRole(AriaRole.Main).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);

        await PageBrowser.CheckWidthsAsync(deployer, "volume");
        await Button(deployer, $"Restore snapshot {snapshot}").ClickAsync();
        var dialog = deployer.GetByRole(AriaRole.Dialog);
        await Expect(dialog).ToContainTextAsync(new Regex($"replaces the contents of data with snapshot {snapshot}.*interrupts db.1"));
        await dialog.GetByRole(AriaRole.Textbox).FillAsync("dat");
        await Expect(dialog.GetByRole(AriaRole.Button, new() { Name = "Restore" })).ToBeDisabledAsync();
        await PageBrowser.CheckWidthsAsync(deployer, "restore");
        await dialog.GetByRole(AriaRole.Textbox).FillAsync("data");
        await SubmitAsync(deployer, "Restore", $"swarmnet volume restore --snapshot={snapshot} data");
        await AwaitInTaskAsync("db", $"cat {rows}", "first");
        Assert.That(await SwarmnetAsync("audit"), Does.Match("deployer .*update volume-backup +data"));
    }

    [TestCase("secret", "SWARMNET_SECRETS")]
    [TestCase("config", "SWARMNET_CONFIGS")]
    public async Task A_file_is_created_and_rotated(string kind, string folder)
    {
        var deployer = await SignInAsync("deployer", $"{kind}s");
        var dialog = deployer.GetByRole(AriaRole.Dialog);
        await Button(deployer, $"Create a {kind}").ClickAsync();
        await dialog.GetByLabel("Name").FillAsync("key");
        await dialog.GetByLabel("Content").FillAsync("sésame\none");
        await SubmitAsync(deployer, "Create", $"swarmnet {kind} create key FILE");
        await SwarmnetAsync("service", "create", "-q", "--name", $"uses-{kind}", $"--{kind}", "key", "sleep", "6000");
        await AwaitInTaskAsync($"uses-{kind}", $"cat ${folder}/key", "sésame\none");

        var viewer = await SignInAsync("viewer", $"{kind}s");
        await Expect(viewer.GetByRole(AriaRole.Row).Filter(new() { HasText = "key" })).ToContainTextAsync($"uses-{kind}");
        await Expect(viewer.GetByRole(AriaRole.Main).GetByRole(AriaRole.Button)).ToHaveCountAsync(0);

        await Button(deployer, "Rotate key").ClickAsync();
        await Expect(dialog.GetByLabel("Content")).ToHaveValueAsync(kind == "config" ? "sésame\none" : "");
        await dialog.GetByLabel("Or a file").SetInputFilesAsync(new FilePayload { Name = "new", MimeType = "text/plain", Buffer = "rotated"u8.ToArray() });
        await Expect(deployer.Preview()).ToContainTextAsync(
            new Regex($"(?s){kind} key: version 2 would replace version 1.*uses-{kind}: 1 of 1 task would be replaced"));
        await PageBrowser.CheckWidthsAsync(deployer, $"rotate-{kind}");
        await SubmitAsync(deployer, "Rotate", $"swarmnet {kind} update key FILE");
        await AwaitInTaskAsync($"uses-{kind}", $"cat ${folder}/key", "rotated");
        Assert.That(await SwarmnetAsync("audit"), Does.Match($"deployer .*update {kind} +key").And.Not.Contain("sésame"));
    }

    private async Task<ProgramResult> DeployAsync(string migration, int version, string subject)
    {
        var project = Directory.CreateDirectory($"{Scratch}/shop").FullName;
        await File.WriteAllTextAsync($"{project}/compose.yaml", $$"""
            services:
              migrate: {image: sh, command: ["-c", "{{migration}}"], restart: "no", network_mode: none}
              web:
                image: sleep
                command: "6000"
                network_mode: none
                environment: {VERSION: {{version}} }
                depends_on: {migrate: {condition: service_completed_successfully} }
            """);
        (await Programs.RunAsync(
            "sh", "-ec", """cd "$0"; git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm "$1" """,
            project, subject)).Succeeded();
        return await _daemon!.SwarmnetAsync("stack", "deploy", "-c", $"{project}/compose.yaml", "shop");
    }

    private async Task<string> SwarmnetAsync(params string[] arguments) => (await _daemon!.SwarmnetAsync(arguments)).Succeeded();

    private async Task AwaitInTaskAsync(string service, string script, string expected) => await Eventually.Get(
        $"{expected} in {service}", () => _daemon!.SwarmnetAsync("exec", service, "sh", "-c", script), result => result.Output.Trim() == expected);

    private async Task<IPage> SignInAsync(string role, string path)
    {
        var page = await _browser!.OpenAsync($"{_address}{path}#token={_tokens[role]}");
        page.Response += (_, response) =>
        {
            if (response.Status == 403)
                _refused.Enqueue($"{role}: {response.Url}");
        };
        return page;
    }

    private static ILocator Revision(IPage page, int number) =>
        page.GetByRole(AriaRole.List, new() { Name = "History" }).Locator("> li").Filter(new() { HasTextRegex = new Regex($"^Revision {number}") });

    private static ILocator Button(IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private static async Task SubmitAsync(IPage page, string verb, string command)
    {
        var dialog = page.GetByRole(AriaRole.Dialog);
        await Expect(dialog).ToContainTextAsync(command);
        await dialog.GetByRole(AriaRole.Button, new() { Name = verb, Exact = true }).ClickAsync();
        await Expect(dialog).ToContainTextAsync("Done.");
        await page.Keyboard.PressAsync("Escape");
    }
}
