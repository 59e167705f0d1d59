using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Orchestrator.Contracts;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>Pages show what was observed, and say what they hide. Each test has its own namespace on one daemon.</summary>
[Category("Long")]
internal sealed class ObservedPageTests
{
    private PageBrowser? _browser;
    private DaemonProcess? _daemon;
    private Uri _address = null!;
    private int _tests;
    private string _namespace = "";

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _browser = await PageBrowser.StartAsync();
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", "127.0.0.1:0"] });
        await _daemon.InitAsync();
        _address = new((await _daemon.SwarmnetAsync("ui", "--no-open")).Succeeded());
        // The first task of a namespace adds addresses to the host, which aborts the browser's requests.
        await CreateNamespaceAsync();
        await StartServiceAsync("neighbour", "sleep 6000");
    }

    [SetUp]
    public async Task CreateNamespaceAsync() =>
        (await _daemon!.SwarmnetAsync("namespace", "create", _namespace = $"team{++_tests}")).Succeeded();

    [TearDown]
    public Task ClosePagesAsync() => _browser!.CloseAllAsync();

    [OneTimeTearDown]
    public async Task EndAsync()
    {
        if (_browser is not null)
            await _browser.DisposeAsync();
        if (_daemon is not null)
            await _daemon.DisposeAsync();
    }

    [Test]
    public async Task A_filter_that_hides_a_problem_says_so()
    {
        await RunAsync("service create -d --name broken --restart-condition none false");
        var page = await OpenAsync("", "&filter=state:failed");
        await Expect(Problems(page)).ToContainTextAsync("service broken");
        await page.GetByRole(AriaRole.Combobox, new() { Name = "Filter" }).FillAsync("other");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "The filter hides 1 problem" })).ToBeVisibleAsync();
        await Expect(page.GetByText("No problems")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task The_absence_of_problems_is_stated_for_one_namespace() =>
        await Expect((await OpenAsync("")).GetByText($"No problems in namespace {_namespace}")).ToBeVisibleAsync();

    [Test]
    public async Task A_node_counts_the_tasks_of_other_namespaces_separately()
    {
        await RunAsync("service create -d --name web sleep 6000");
        var card = (await OpenAsync("")).GetByRole(AriaRole.Region, new() { Name = "host1" });
        await Expect(card.GetByText("1 task", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(card).ToContainTextAsync(new Regex(@"\d+ more in other namespaces"));
    }

    [Test]
    public async Task A_node_tells_the_usage_of_tasks_from_that_of_the_host()
    {
        var page = await OpenWithHistoryAsync();
        await Expect(page.GetByText($"used by the tasks of namespace {_namespace}")).ToHaveCountAsync(2);
        await Expect(page.GetByRole(AriaRole.Figure).First).ToContainTextAsync("Whole host: last 1");
    }

    [Test]
    public async Task A_chart_says_that_its_maximum_is_one_of_averages() => await Expect(
        (await OpenWithHistoryAsync()).GetByRole(AriaRole.Figure).First).ToContainTextAsync("max 3 (of 2 min averages)");

    [Test]
    public async Task After_a_failed_update_a_service_shows_the_image_that_runs()
    {
        await StartServiceAsync("web", "--update-order start-first --restart-condition none sleep 6000");
        await RunAsync("service update -d --image no-such-program web");
        var row = (await OpenAsync("services")).GetByRole(AriaRole.Row).Filter(new() { HasText = "web" });
        await Expect(row).ToContainTextAsync(new Regex("1/1.*sleep.*0 of 1 tasks run no-such-program.*update paused"));
        Assert.That(await RunAsync("service ls"), Does.Match("UPDATE\n.* paused"));
    }

    [Test]
    public async Task The_versions_of_a_secret_follow_a_rotation_and_list_their_services()
    {
        var file = Path.Combine(_daemon!.Scratch, "key");
        await File.WriteAllTextAsync(file, "one");
        await RunAsync($"secret create key {file}");
        await StartServiceAsync("web", "--secret key sleep 6000");
        await StartServiceAsync("batch", "--secret source=key,follow=false sleep 6000");
        var page = await OpenAsync("secrets");
        await page.GetByText("key", new() { Exact = true }).ClickAsync();
        await Expect(Version(1)).ToContainTextAsync("2 running tasks");

        await File.WriteAllTextAsync(file, "two");
        await RunAsync($"secret update key {file}");

        await Expect(Version(1)).ToContainTextAsync(new Regex("1 running task.*batch"));
        await Expect(Version(2)).ToContainTextAsync(new Regex("1 running task.*web"));
        await Expect(page.Locator("td[data-title=Services]")).ToHaveTextAsync("batch, web");

        ILocator Version(int number) => page.GetByRole(AriaRole.Listitem).Filter(new() { HasText = $"Version {number}," });
    }

    [Test]
    public async Task A_long_log_is_searched_whole_and_names_its_limit()
    {
        await StartServiceAsync("talk", "sh -c", "echo first line; seq 12000; exec sleep 6000");
        var page = await OpenAsync("services/talk/logs");
        await Expect(page.GetByText("12000", new() { Exact = true })).ToBeVisibleAsync();
        await page.GetByLabel("Search in the logs").FillAsync("first line");
        await Expect(page.Locator(".lines li")).ToHaveTextAsync([new Regex("first line$")]);
        await page.GetByLabel("Search in the logs").FillAsync("absent");
        await Expect(page.GetByText("No lines match the search")).ToBeVisibleAsync();
        await page.GetByLabel("Number of lines").SelectOptionAsync("all");
        await page.GetByLabel("Search in the logs").FillAsync("");
        await Expect(page.GetByText("Only the newest 5,000 of 12,001 lines are shown")).ToBeVisibleAsync();
    }

    [Test]
    public async Task The_columns_of_a_split_log_have_different_titles()
    {
        await StartServiceAsync("talk", "sh -c", "echo hello; exec sleep 6000");
        await RunAsync("service update -d --force talk");
        var page = await OpenAsync("services/talk/logs");
        await page.GetByLabel("Split by task").CheckAsync();
        var titles = page.Locator(".column h3");
        await Expect(titles).ToHaveCountAsync(2);
        Assert.That(await titles.AllTextContentsAsync(), Is.Unique.And.All.StartsWith("talk.1"));
    }

    [Test]
    public async Task Traffic_has_no_figures_while_its_sample_is_too_small()
    {
        var page = await OpenTrafficAsync(window: 1);
        await Expect(page.GetByRole(AriaRole.Table)).ToContainTextAsync("measuring");
        await Expect(page.GetByRole(AriaRole.Main)).Not.ToContainTextAsync(new Regex("50%|idle"));
    }

    [Test]
    public async Task Traffic_accepts_the_documented_filters()
    {
        await StartServiceAsync("web", "sleep 6000");
        var page = await OpenTrafficAsync(window: 30);
        foreach (var filter in (string[])["service:web", "node:host1", "state:running"])
        {
            await page.GetByRole(AriaRole.Searchbox).FillAsync(filter);
            await Expect(page.GetByRole(AriaRole.Row).Nth(1)).ToContainTextAsync(new Regex("web.*50%"));
            await Expect(page.GetByRole(AriaRole.Row)).ToHaveCountAsync(2);
        }
    }

    [Test]
    public async Task A_list_that_cannot_be_refreshed_is_marked_as_old()
    {
        await RunAsync("network create --driver overlay first");
        var page = await OpenAsync("networks");
        await Expect(page.GetByRole(AriaRole.Table)).ToContainTextAsync("first");
        await page.RouteAsync("**/api/networks?*", route => route.FulfillAsync(new() { Status = 503, Body = "too busy" }));
        await RunAsync("network create --driver overlay second");
        await Expect(page.GetByText("Too busy. Retrying; showing the last known state.")).ToBeVisibleAsync();
    }

    [Test]
    public async Task A_global_service_with_an_unmet_constraint_has_a_cause_and_a_fix()
    {
        await RunAsync("service create -d --name edge --mode global --constraint node.labels.edge==yes sleep 6000");
        var problems = Problems(await OpenAsync(""));
        await Expect(problems).ToContainTextAsync("requires node.labels.edge==yes");
        await Expect(problems.GetByRole(AriaRole.Button, new() { Name = "Apply fix" })).ToBeVisibleAsync();
    }

    [Test]
    public async Task The_map_keeps_the_end_of_a_long_name()
    {
        await RunAsync("service create -d --name customer-portal-production_worker sleep 6000");
        var name = (await OpenAsync("")).Locator(".cells.named .state > span");
        await Expect(name).ToHaveTextAsync("customer-portal-production_worker.1");
        Assert.That(await name.EvaluateAsync<bool>("""
            name => {
                const [text, end] = [document.createTreeWalker(name, NodeFilter.SHOW_TEXT).nextNode(), document.createRange()];
                end.setStart(text, text.length - 'worker.1'.length);
                end.setEnd(text, text.length);
                const [inner, outer] = [end.getBoundingClientRect(), name.getBoundingClientRect()];
                return inner.left >= outer.left && inner.right <= outer.right + 1;
            }
            """));
    }

    [Test]
    public async Task A_new_policy_has_no_snapshots_yet()
    {
        await CreateVolumeAsync();
        await Expect((await OpenAsync("volumes/data")).GetByText("There are no snapshots yet")).ToBeVisibleAsync();
    }

    [Test]
    public async Task A_restore_that_cannot_open_its_repository_is_on_the_page_of_the_volume()
    {
        var repository = await CreateVolumeAsync();
        await RunAsync("volume backup data");
        Directory.Move(repository, $"{repository}.gone");
        Assert.That((await _daemon!.SwarmnetAsync("--namespace", _namespace, "volume", "restore", "data")).ExitCode, Is.EqualTo(1));

        var page = await OpenAsync("volumes/data");
        await Expect(page.GetByRole(AriaRole.Table, new() { Name = "Runs" }))
            .ToContainTextAsync(new Regex("restore.*failed.*no repository.*backup.*succeeded"));
        await Expect(Problems(page)).ToContainTextAsync("the restore of volume");
        await PageBrowser.CheckWidthsAsync(page, "failed-restore");
    }

    [Test]
    public async Task A_removed_volume_is_restored_from_its_page()
    {
        await CreateVolumeAsync();
        await RunAsync("volume backup data");
        await RunAsync("service rm db");
        await Eventually.Get(
            "the removal", () => _daemon!.SwarmnetAsync("--namespace", _namespace, "volume", "rm", "data"), result => result.ExitCode == 0);
        await Eventually.Get("no volume", () => RunAsync("volume ls -q"), names => names.Length == 0);

        var page = await OpenAsync("volumes");
        await page.GetByRole(AriaRole.Link, new() { Name = "data", Exact = true }).ClickAsync();
        await page.GetByRole(AriaRole.Button, new() { Name = "Restore snapshot" }).ClickAsync();
        var dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByLabel("Type data to confirm").FillAsync("data");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Restore", Exact = true }).ClickAsync();
        await Expect(page.Locator("table[aria-label=Volumes]")).ToContainTextAsync("host1");
    }

    [Test]
    public async Task A_stale_copy_has_its_name_its_date_and_its_commands()
    {
        await CreateVolumeAsync();
        await RunAsync("service scale -q db=0");
        await RunAsync("volume reset data");
        var row = (await OpenAsync("volumes/data")).GetByRole(AriaRole.Row).Filter(new() { HasText = "stale" });
        await Expect(row).ToContainTextAsync(
            new Regex(@"Docker volume \S*data, created \d.*volume reset --node host1 --copy .*volume rm --stale data"));
    }

    [Test]
    public async Task Cells_do_not_break_inside_words_on_a_phone()
    {
        await CreateVolumeAsync();
        await RunAsync($"volume backup --repository {_daemon!.Scratch}/password --password-secret restic data");
        Assert.That((await _daemon.SwarmnetAsync("--namespace", _namespace, "volume", "backup", "data")).ExitCode, Is.EqualTo(1));
        var page = await OpenAsync("volumes");
        await page.SetViewportSizeAsync(390, 844);
        await Expect(page.GetByText("1 failure")).ToBeVisibleAsync();
        Assert.That(await page.EvaluateAsync<string[]>("""
            () => {
                const [broken, walker] = [[], document.createTreeWalker(document.querySelector('tbody'), NodeFilter.SHOW_TEXT)];
                for (let text; (text = walker.nextNode()); )
                    for (const word of text.data.matchAll(/(?<=^| )\w{2,20}(?= |$)/g)) {
                        const range = document.createRange();
                        range.setStart(text, word.index);
                        range.setEnd(text, word.index + word[0].length);
                        if (range.getClientRects().length > 1) broken.push(word[0]);
                    }
                return broken;
            }
            """), Is.Empty);
        await PageBrowser.CheckWidthsAsync(page, "failed-backup");
    }

    [Test]
    public async Task Signing_out_also_signs_out_another_tab()
    {
        var first = await OpenAsync("nodes");
        await Expect(first.GetByRole(AriaRole.Link, new() { Name = "host1" })).ToBeVisibleAsync();
        var second = await first.Context.NewPageAsync();
        await second.GotoAsync(first.Url);
        await Expect(second.GetByRole(AriaRole.Link, new() { Name = "host1" })).ToBeVisibleAsync();
        await second.RouteAsync("**/api/**", route => route.AbortAsync()); // so that no response reveals the missing token

        await first.GetByRole(AriaRole.Button, new() { Name = "Sign out" }).ClickAsync();

        await Expect(second.GetByLabel("URL or token")).ToBeVisibleAsync();
    }

    /// <summary>Service db writes to the volume data, which has a backup policy.</summary>
    /// <returns>the location of the repository, which does not exist yet</returns>
    private async Task<string> CreateVolumeAsync()
    {
        if (Programs.Find("restic") is null || !Environment.IsPrivilegedProcess)
            Assert.Ignore("needs restic and root");
        var (scratch, repository) = (_daemon!.Scratch, $"{_daemon.Scratch}/backups-{_namespace}");
        var target = Directory.CreateDirectory($"{scratch}/data").FullName;
        await File.WriteAllTextAsync($"{scratch}/password", "correct horse");
        await RunAsync($"secret create restic {scratch}/password");
        await StartServiceAsync("db", $"--mount source=data,target={target} sh -c", $"echo row >{target}/rows; exec sleep 6000");
        await RunAsync($"volume backup --repository {repository} --password-secret restic --consistency live data");
        return repository;
    }

    /// <summary>The history is scripted, because a real one has its first point after 10 s.</summary>
    private Task<IPage> OpenWithHistoryAsync() => OpenWithResponseAsync("**/nodes/*/usage?*", """
        {"Start":"2030-01-01T00:00:00Z","StepSeconds":120,"CPU":[3,1],"Memory":[5,5],"NetworkIn":[],"NetworkOut":[],
         "Requests":[],"Tasks":[1,1],"Reserved":{},"Limit":{}}
        """, "nodes/host1");

    /// <summary>The rates are scripted, because a proxy needs root.</summary>
    private Task<IPage> OpenTrafficAsync(int window)
    {
        var traffic = JsonSerializer.SerializeToNode(
            new TrafficDto { Services = [Service("api", new()), Service("web", new() { Requests = 2, Errors = 1 })] },
            TrafficJson.Wire.TrafficDto)!;
        traffic["WindowSeconds"] = window;
        return OpenWithResponseAsync("**/swarmnet/v1/traffic", traffic.ToJsonString(), "traffic");

        static ServiceTrafficDto Service(string name, RequestRatesDto rates) =>
            new() { Name = name, Callers = [new() { Kind = "gateway", Name = "gateway", Rates = rates }] };
    }

    private async Task<IPage> OpenWithResponseAsync(string route, string body, string path)
    {
        var page = await _browser!.OpenAsync("about:blank");
        await page.RouteAsync(route, request => request.FulfillAsync(new() { Body = body }));
        await page.GotoAsync(UrlOf(path));
        return page;
    }

    private static ILocator Problems(IPage page) => page.GetByRole(AriaRole.Region, new() { Name = "Needs attention" });

    private async Task<string> RunAsync(string line, params string[] rest) =>
        (await _daemon!.SwarmnetAsync(["--namespace", _namespace, .. line.Split(' '), .. rest])).Succeeded();

    /// <summary>Waits for the task only, because the command would also wait until it is stable.</summary>
    private async Task StartServiceAsync(string name, string line, params string[] rest)
    {
        var id = await RunAsync($"service create -d --name {name} {line}", rest);
        await Eventually.Get($"a task of {name}", () => _daemon!.Api.ReadAsync($"/ns/{_namespace}/tasks"), tasks => tasks.AsArray()
            .Any(task => (string?)task!["ServiceID"] == id && (string?)task["Status"]!["State"] == "running"));
    }

    private Task<IPage> OpenAsync(string path, string query = "") => _browser!.OpenAsync(UrlOf(path, query));

    private string UrlOf(string path, string query = "") =>
        $"{_address.GetLeftPart(UriPartial.Path)}{path}?namespace={_namespace}{query}{_address.Fragment}";
}
