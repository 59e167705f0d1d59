using System.Collections.Concurrent;
using System.Formats.Tar;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>Users and namespaces in a real browser. The tests share one daemon, and each has its own users.</summary>
internal sealed class TeamPageTests
{
    private readonly ConcurrentQueue<IResponse> _responses = new();
    private PageBrowser? _browser;
    private DaemonProcess? _daemon;
    private string _address = "";

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _browser = await PageBrowser.StartAsync();
        var listen = $"127.0.0.1:{ReservedPort.Next()}";
        _address = $"http://{listen}/";
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", listen] });
        await _daemon.InitAsync();
        await SwarmnetAsync("namespace", "create", "--quota-tasks", "10", "blue");
        await SwarmnetAsync("namespace", "create", "green");
        await SwarmnetAsync("user", "create", "--token", "--role", "viewer:green", "first");
        var service = ServiceSpecs.Service("web", 1, "sleep", "6000");
        service["TaskTemplate"]!["ContainerSpec"]!["Env"] = new JsonArray($"HOME={_daemon.Scratch}");
        (await _daemon.Api.PostAsync("/ns/blue/services/create", service)).Succeeded();
        // The task's network adds addresses to the host, which aborts the browser's requests: let that happen first.
        await Eventually.Get("a running task", () => _daemon.Api.ReadAsync("/ns/blue/tasks"),
            tasks => tasks.AsArray().Any(task => (string?)task!["Status"]!["State"] == "running"));
    }

    [TearDown]
    public async Task ClosePagesAsync()
    {
        await _browser!.CloseAllAsync();
        _responses.Clear();
    }

    [OneTimeTearDown]
    public async Task EndAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [TestCase("viewer", "Nodes 1 Networks Volumes Secrets Configs Events Logs read-only viewer", false)]
    [TestCase("deployer", "Nodes 1 Deploy Networks Volumes Secrets Configs Events Logs deployer", true)]
    [TestCase("operator", "Nodes 1 Deploy Networks Volumes Secrets Configs Events Logs Audit log operator", true)]
    public async Task A_role_in_one_namespace_is_offered_only_what_it_may_do(string role, string menu, bool writes)
    {
        var page = await SignInAsync(role, $"{role}:blue");
        await Expect(page).ToHaveURLAsync($"{_address}?namespace=blue");
        await Expect(page.GetByRole(AriaRole.Group, new() { Name = "Quota" })).ToContainTextAsync(new Regex(@"Tasks \d of 10"));
        await Expect(Menu(page)).ToContainTextAsync(menu, new() { UseInnerText = true });

        await Link(page, "host1").ClickAsync();
        await Expect(Heading(page, "host1")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Button)).ToHaveTextAsync(["1h", "6h", "24h", "7d", "14d"]);
        await Link(page, "web").ClickAsync();
        await Expect(page.GetByText("1/1")).ToBeVisibleAsync();
        await Expect(Button(page, "Scale")).ToHaveCountAsync(0); // only administrators control a process node's tasks
        await Link(page, "web.1").ClickAsync();
        await Expect(page.GetByText("No lines yet.")).ToBeVisibleAsync();
        await Expect(Button(page, "Open terminal")).ToHaveCountAsync(0);
        await Link(page, "Secrets").ClickAsync();
        await Expect(page.GetByText("There are no secrets.")).ToBeVisibleAsync();
        await Expect(Button(page, "Create a secret")).ToHaveCountAsync(writes ? 1 : 0);
        if (role == "operator")
        {
            await Link(page, "Audit log").ClickAsync();
            await Expect(page.GetByRole(AriaRole.Row, new() { Name = "blue create service web ok" })).ToBeVisibleAsync();
            await Expect(page.GetByText("create user")).ToHaveCountAsync(0);
        }
        Assert.That(_responses.Where(one => one.Status >= 400).Select(one => one.Url), Is.Empty);
        Assert.That(ApiPaths(), Is.Not.Empty.And.All.StartsWith("ns/blue/"));
    }

    [Test]
    public async Task The_namespace_is_part_of_links_requests_and_commands()
    {
        var page = await _browser!.OpenAsync(_daemon!);
        var select = page.GetByRole(AriaRole.Combobox, new() { Name = "Namespace" });
        await Expect(select).ToHaveValueAsync("default");
        await select.SelectOptionAsync("blue");
        await Expect(page.GetByText("Quota of blue")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { NameRegex = new Regex("^Services") }).ClickAsync();
        await Link(page, "web").ClickAsync();
        await Link(page, "History").ClickAsync();
        await Expect(page).ToHaveURLAsync($"{_address}services/web/history?namespace=blue");

        Record(page);
        await page.ReloadAsync();
        await Expect(page.GetByText("by local administrator")).ToBeVisibleAsync();
        await Button(page, "Scale").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToContainTextAsync("swarmnet --namespace blue service scale web=1");
        await SubmitAsync(page, "Scale");
        await Expect(page.GetByText("Done.")).ToBeVisibleAsync();
        await page.Keyboard.PressAsync("Escape");
        await Link(page, "Tasks").ClickAsync();
        await Link(page, "web.1").ClickAsync();
        var terminal = await page.RunAndWaitForWebSocketAsync(() => Button(page, "Open terminal").ClickAsync());
        Assert.That(new Uri(terminal.Url).AbsolutePath, Does.StartWith("/ns/blue/api/"));
        await Expect(page.Locator(".xterm-rows")).ToContainTextAsync(new Regex("[$#]"));
        Assert.That(ApiPaths(), Does.Contain("ns/blue/run").And.All.StartsWith("ns/blue/"));

        await select.SelectOptionAsync("green");
        await Expect(page).ToHaveURLAsync($"{_address}services?namespace=green");
        await Expect(Heading(page, "Services")).ToBeVisibleAsync();
        Assert.That(ApiPaths(), Does.Contain("ns/green/api/swarmnet/v1/watch"));
        await Eventually.True("the end of the terminal", () => Programs.With($"task-access {_daemon!.DataDirectory}").IsEmpty);
    }

    [Test]
    public async Task Lost_access_is_explained_and_a_revoked_user_returns_to_the_sign_in_form()
    {
        var page = await SignInAsync("leaver", "viewer:blue", "viewer:green");
        await page.GotoAsync($"{_address}events?namespace=../%3Cimg%3E");
        await Expect(page.GetByText("The namespace “../<img>” does not exist, or you have no role in it.")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Combobox, new() { Name = "Namespace" }).SelectOptionAsync("blue");
        await Expect(Heading(page, "Events")).ToBeVisibleAsync();

        await SwarmnetAsync("user", "update", "--role-rm", "viewer:blue", "leaver");
        await Expect(Heading(page, "No access")).ToBeVisibleAsync();
        await Expect(page.GetByText("Reconnecting")).ToHaveCountAsync(0);
        await page.GetByRole(AriaRole.Combobox, new() { Name = "Namespace" }).SelectOptionAsync("green");
        await Expect(Heading(page, "Events")).ToBeVisibleAsync();

        await SwarmnetAsync("user", "revoke", "--all", "leaver");
        await Expect(page.GetByLabel("URL or token")).ToBeVisibleAsync();
        await Expect(page.GetByText("The token has expired or was revoked.")).ToBeVisibleAsync();
    }

    [Test]
    public async Task An_administrator_manages_a_user_and_finds_it_in_the_audit_log()
    {
        var page = await SignInAsync("root", "admin");
        var (dialog, row) = (page.GetByRole(AriaRole.Dialog), page.GetByRole(AriaRole.Row, new() { Name = "dev@example.com" }));
        await Link(page, "Users").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "root you" })).ToBeVisibleAsync();
        await Button(page, "Create a user").ClickAsync();
        await dialog.GetByLabel("Name", new() { Exact = true }).FillAsync("<img>");
        await dialog.GetByLabel("In namespace").SelectOptionAsync("blue");
        await Expect(dialog).ToContainTextAsync("Name: a user's name has 1 to");
        await dialog.GetByLabel("Name", new() { Exact = true }).FillAsync("dev@example.com");
        var download = await page.RunAndWaitForDownloadAsync(() => SubmitAsync(page, "Create"));
        Assert.That(download.SuggestedFilename, Is.EqualTo("dev@example.com.context"));
        await using (var archive = new TarReader(File.OpenRead(await download.PathAsync())))
            Assert.That((await archive.GetNextEntryAsync())!.Name, Is.EqualTo("meta.json"));
        await page.Keyboard.PressAsync("Escape");

        await ClickAsync("Issue a credential");
        await dialog.GetByRole(AriaRole.Combobox).SelectOptionAsync("token");
        await dialog.GetByLabel("Lifetime in days").FillAsync("4");
        await SubmitAsync(page, "Issue");
        await Expect(dialog.GetByLabel("New token")).ToHaveTextAsync(new Regex(@"^swarmnet_\w+$"));
        await page.Keyboard.PressAsync("Escape");
        await Expect(row).ToContainTextAsync(new Regex(@"token \w+ expires in [34] days"));
        await Expect(page.GetByText("swarmnet_")).ToHaveCountAsync(0);

        await ClickAsync("Add a role");
        await dialog.GetByRole(AriaRole.Combobox).First.SelectOptionAsync("deployer");
        await dialog.GetByLabel("In namespace").SelectOptionAsync("*");
        await FinishAsync("Add");
        await ClickAsync("Remove the role viewer:blue");
        await FinishAsync("Remove");
        await ClickAsync("Revoke");
        await dialog.GetByRole(AriaRole.Textbox).FillAsync("dev@example.com");
        await FinishAsync("Revoke");
        var user = await _daemon!.Api.ReadAsync("/swarmnet/v1/users/dev@example.com");
        Assert.That(((string?)user["Roles"]!.AsArray().Single(), (string?)user["Credentials"]!.AsArray().Single()!["Kind"]),
            Is.EqualTo(("deployer:*", "token")));
        await ClickAsync("Remove the user dev@example.com");
        await dialog.GetByRole(AriaRole.Textbox).FillAsync("dev@example.com");
        await FinishAsync("Remove");
        await Expect(row).ToHaveCountAsync(0);

        await Link(page, "Audit log").ClickAsync();
        await page.GetByLabel("Filter:").FillAsync("delete user");
        await Expect(page.GetByRole(AriaRole.Row)).ToHaveCountAsync(2);
        await Expect(row).ToContainTextAsync("root127.0.0.1delete userdev@example.comok");
        await Button(page, "Sign out").ClickAsync();
        await Expect(page.GetByLabel("URL or token")).ToBeVisibleAsync();

        Task ClickAsync(string name) => row.GetByRole(AriaRole.Button, new() { Name = name, Exact = true }).First.ClickAsync();

        async Task FinishAsync(string verb)
        {
            await SubmitAsync(page, verb);
            await Expect(dialog).ToContainTextAsync("Done.");
            await page.Keyboard.PressAsync("Escape");
        }
    }

    private async Task<string> SwarmnetAsync(params string[] arguments) => (await _daemon!.SwarmnetAsync(arguments)).Succeeded();

    /// <summary>Creates a user, and enters the token in the sign-in form.</summary>
    private async Task<IPage> SignInAsync(string name, params string[] roles)
    {
        var request = new JsonObject
        {
            ["Name"] = name,
            ["Roles"] = new JsonArray([.. roles.Select(role => (JsonNode)role)]),
            ["Credential"] = new JsonObject { ["Kind"] = "token" },
        };
        var issued = (await _daemon!.Api.PostAsync("/swarmnet/v1/users", request)).Succeeded();
        var page = await _browser!.OpenAsync(_address);
        Record(page);
        await page.GetByLabel("URL or token").FillAsync((string)issued["Token"]!);
        await Button(page, "Sign in").ClickAsync();
        await Expect(Heading(page, "Map")).ToBeVisibleAsync();
        return page;
    }

    private void Record(IPage page) => page.Response += (_, response) =>
    {
        if (response.Request.ResourceType == "fetch")
            _responses.Enqueue(response);
    };

    /// <summary>Without the requests for signing in, which come before the namespace is known.</summary>
    private string[] ApiPaths() =>
        [.. _responses.Select(one => one.Url[_address.Length..]).Where(path => path is not ("session" or "api/swarmnet/v1/sign-in"))];

    private static ILocator Menu(IPage page) => page.GetByRole(AriaRole.Navigation, new() { Name = "Views" });

    private static ILocator Link(IPage page, string name) => page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    private static ILocator Button(IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private static ILocator Heading(IPage page, string name) => page.GetByRole(AriaRole.Heading, new() { Name = name, Level = 1 });

    private static Task SubmitAsync(IPage page, string verb) =>
        page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = verb, Exact = true }).ClickAsync();
}
