using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>A confirmation applies the plan that its dialog has shown. The tests share a daemon, and use distinct names.
/// </summary>
[Category("Long")]
internal sealed class PreviewPageTests
{
    private PageBrowser? _browser;
    private DaemonProcess? _daemon;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _browser = await PageBrowser.StartAsync();
        _daemon = await DaemonProcess.StartAsync(
            new DaemonSetup { Hostname = "host1", MoreArguments = ["--ui-addr", $"127.0.0.1:{ReservedPort.Next()}"] });
        await _daemon.InitAsync();
    }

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
    public async Task A_relative_path_never_resolves_on_the_host()
    {
        var page = await OpenAsync("deploy");
        await page.GetByLabel("Stack name").FillAsync("pasted");
        await page.GetByLabel("Compose file").FillAsync(Compose("volumes: ['.:/mnt', './etc:/srv', '../../root:/opt']"));
        await DeployAsync(page);
        Assert.That(await MountTypesAsync("pasted_web"), Does.Contain("volume").And.Not.Contain("bind"));

        await page.GetByLabel("Stack name").FillAsync("everywhere");
        await page.GetByLabel("Compose file").FillAsync(Compose("volumes: ['../etc:/srv']", ", labels: {swarmnet.volume-failover: 'true'}"));
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("must be a path on the nodes, but this project is not on a node");
        await Expect(page.Confirmation()).ToBeDisabledAsync();
    }

    [Test]
    public async Task A_mounted_folder_of_a_dropped_project_reaches_its_task()
    {
        if (!Environment.IsPrivilegedProcess)
            Assert.Ignore("needs root");
        var target = Directory.CreateDirectory($"{_daemon!.Scratch}/target").FullName;
        var page = await OpenAsync("deploy");
        await page.DropAsync(Project(
            "site", ("compose.yaml", Compose($"volumes: ['./html:{target}:ro']", replicas: 1)), ("html/cgi/run", "#!/bin/sh\necho served\n")));
        await DeployAsync(page);
        Assert.That(await RunAsync("exec", "site_web", $"{target}/cgi/run"), Is.EqualTo("served"));
    }

    [Test]
    public async Task Every_path_that_the_deployment_reads_is_sent_however_it_is_written()
    {
        var page = await OpenAsync("deploy");
        await page.DropAsync(Project(
            "paths",
            ("compose.yaml", "include: [part/more.yaml]\n" + Compose(
                "env_file: 'env/${E}.env', volumes: ['./my site:/a:ro', '${D}:/b:ro', '${PWD}/pw:/c:ro']")),
            ("part/more.yaml", "services: {more: {image: sleep, network_mode: none, volumes: ['./conf:/d:ro'], deploy: {replicas: 0}}}"),
            (".env", "E=live\nD=./data"), ("env/live.env", "NAME=live"),
            ("my site/a", "a"), ("data/b", "b"), ("pw/c", "c"), ("part/conf/d", "d"), ("unused/e", "e")));
        var sent = "";
        page.Request += (_, request) => sent = request.PostData ?? sent;
        await DeployAsync(page);
        Assert.That(
            JsonNode.Parse(sent)!["Files"]!.AsObject().Select(file => file.Key),
            Is.EquivalentTo(["compose.yaml", "part/more.yaml", ".env", "env/live.env", "my site/a", "data/b", "pw/c", "part/conf/d"]));
        Assert.That(await MountTypesAsync("paths_web"), Does.Not.Contain("bind"));
    }

    [Test]
    public async Task A_mounted_folder_or_file_is_added_to_a_pasted_draft()
    {
        var text = Compose("volumes: ['./rules:/a:ro', './conf/site.conf:/b:ro']");
        var page = await OpenAsync("deploy");
        await page.GetByLabel("Stack name").FillAsync("parts");
        await page.GetByLabel("Compose file").FillAsync(text);
        await page.DropAsync(Project("rules", ("alerts.yml", "groups: []")));
        await Expect(page.Button("Remove the file rules/alerts.yml")).ToBeVisibleAsync();
        await page.Locator("input[type=file]").SetInputFilesAsync($"{Project("loose", ("site.conf", "listen 80"))}/site.conf");
        await Expect(page.Button("Remove the file site.conf")).ToBeVisibleAsync();
        var sent = "";
        page.Request += (_, request) => sent = request.PostData ?? sent;
        await DeployAsync(page);
        Assert.That(
            JsonNode.Parse(sent)!["Files"]!.AsObject().Select(file => file.Key),
            Is.EquivalentTo(["compose.yaml", "rules/alerts.yml", "conf/site.conf"]));
    }

    [Test]
    public async Task A_skipped_folder_matters_only_if_it_is_mounted()
    {
        var page = await OpenAsync("deploy");
        await page.DropAsync(Project("modules", ("compose.yaml", Compose("volumes: ['.:/app:ro']")), ("node_modules/a", "a")));
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("node_modules is needed, but was skipped");
        await page.Keyboard.PressAsync("Escape");
        await page.DropAsync(Project("modules", ("compose.yaml", Compose())));
        await Expect(page.GetByLabel("Compose file")).ToHaveValueAsync(Compose());
        await DeployAsync(page);
    }

    [TestCase("Keep the files", "kept")]
    [TestCase("Remove all files", "none")]
    public async Task A_replaced_text_gets_the_previous_files_only_on_request(string choice, string hostname)
    {
        var page = await OpenAsync("deploy");
        await page.DropAsync(Project($"paste-{hostname}", ("compose.yaml", Compose()), (".env", "NAME=kept")));
        await Expect(page.Button("Remove the file .env")).ToBeVisibleAsync();
        await page.GetByLabel("Compose file").FillAsync(Compose("hostname: '${NAME:-none}'"));
        await Expect(page.Button("Preview and deploy")).ToBeDisabledAsync();
        await page.Button(choice).ClickAsync();
        await DeployAsync(page);
        Assert.That(await InspectAsync($"paste-{hostname}_web", "{{.Spec.TaskTemplate.ContainerSpec.Hostname}}"), Is.EqualTo(hostname));
    }

    [Test]
    public async Task A_plan_with_the_same_text_is_another_plan_if_its_service_has_changed()
    {
        await RunAsync("service", "create", "-q", "--name", "same", "--replicas", "0", "--env", "KEY=one", "sleep", "999");
        await RunAsync("service", "update", "-q", "--env-add", "KEY=two", "same");
        var page = await OpenAsync("services/same");
        await page.Button("Roll back").ClickAsync();
        await Expect(page.Confirmation()).ToBeEnabledAsync();
        await RunAsync("service", "update", "-q", "--env-add", "KEY=six", "same");
        await page.Confirmation().ClickAsync();
        await Expect(page.OpenDialog()).ToContainTextAsync("so nothing was run");
        Assert.That(await InspectAsync("same", "{{.Spec.TaskTemplate.ContainerSpec.Env}}"), Does.Contain("six"));
    }

    [Test]
    public async Task The_plans_of_a_stack_count_its_tasks_and_an_object_in_use_has_no_removal()
    {
        const string Config = "\nconfigs: {note: {content: text}}";
        await DeployAsync("counted", Compose("hostname: one, configs: [note]", replicas: 2) + Config);
        await DeployAsync("counted", Compose("hostname: two, configs: [note]", replicas: 2) + Config);
        var page = await OpenAsync("stacks/counted");
        await page.Button("Roll back to this revision").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("counted_web: 2 of 2 tasks would be replaced");
        await page.Keyboard.PressAsync("Escape");
        await page.Button("Remove").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("counted_web: 2 tasks would stop");

        page = await OpenAsync("configs?filter=counted");
        await Expect(page.Button("Rotate counted_note")).ToBeVisibleAsync();
        await Expect(page.Button("Remove")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_removal_is_part_of_the_preview_that_is_confirmed()
    {
        await DeployAsync("pruned", Compose() + "\n  old: {image: sleep, network_mode: none, deploy: {replicas: 0}}");
        var page = await OpenAsync("deploy");
        await page.GetByLabel("Stack name").FillAsync("pruned");
        await page.GetByLabel("Compose file").FillAsync(Compose());
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("Nothing would change.");
        await page.Keyboard.PressAsync("Escape");
        await page.GetByLabel("Remove services that are not in the file").CheckAsync();
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("- service pruned_old");
    }

    [Test]
    public async Task Another_project_gets_a_fresh_draft_and_must_choose_about_its_override_file()
    {
        var page = await OpenAsync("deploy");
        await page.DropAsync(Project("first", ("compose.yaml", Compose()), (".env", "PASSWORD=first")));
        await Expect(page.Button("Remove the file .env")).ToBeVisibleAsync();
        await page.DropAsync(Project("second", ("compose.yaml", Compose()), ("compose.override.yaml", "services: {extra: {image: busybox}}")));
        await Expect(page.GetByLabel("Stack name")).ToHaveValueAsync("second");
        await Expect(page.Button("Remove the file .env")).ToHaveCountAsync(0);
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("select \"Merge compose.override.yaml\"");
        await page.Keyboard.PressAsync("Escape");
        await page.GetByLabel("Merge compose.override.yaml").CheckAsync();
        await page.Button("Preview and deploy").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("second_extra");
    }

    [Test]
    public async Task The_chosen_file_is_deployed_whatever_its_name()
    {
        var page = await OpenAsync("deploy");
        foreach (var version in (string[])["v1", "v2"])
        {
            var text = Compose($"hostname: {version}");
            await page.Locator("input[type=file]").SetInputFilesAsync($"{Project(version, ($"app-{version}.yml", text))}/app-{version}.yml");
            await Expect(page.GetByLabel("Compose file")).ToHaveValueAsync(text);
            await page.GetByLabel("Stack name").FillAsync("chosen");
            await DeployAsync(page);
        }
        Assert.That(await InspectAsync("chosen_web", "{{.Spec.TaskTemplate.ContainerSpec.Hostname}}"), Is.EqualTo("v2"));
    }

    [Test]
    public async Task A_reload_keeps_the_draft_and_names_the_files_that_it_has_discarded()
    {
        var page = await OpenAsync("deploy");
        await page.DropAsync(Project("kept", ("compose.yaml", Compose()), (".env", "PASSWORD=sesame")));
        await Expect(page.Button("Remove the file .env")).ToBeVisibleAsync();
        await page.ReloadAsync();
        await Expect(page.GetByLabel("Compose file")).ToHaveValueAsync(Compose());
        await Expect(page.GetByText(".env is missing")).ToBeVisibleAsync();
        await Expect(page.Button("Preview and deploy")).ToBeDisabledAsync();
        Assert.That(await page.EvaluateAsync<string>("JSON.stringify(sessionStorage)"), Does.Not.Contain("sesame"));
    }

    [Test]
    public async Task A_rollback_shows_a_new_plan_after_another_users_deployment()
    {
        await DeployAsync("raced", Compose("hostname: one"));
        await DeployAsync("raced", Compose("hostname: two"));
        var page = await OpenAsync("stacks/raced");
        await page.Button("Roll back to this revision").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("two -> one");
        await DeployAsync("raced", Compose("hostname: two") + "\n  new: {image: sleep, network_mode: none, deploy: {replicas: 0}}");
        await page.Confirmation().ClickAsync();
        await Expect(page.OpenDialog()).ToContainTextAsync("so nothing was run");
        await Expect(page.Preview()).ToContainTextAsync("- service raced_new");
        Assert.That(await RunAsync("service", "ls"), Does.Contain("raced_new"));
        await page.ConfirmAsync();
    }

    [Test]
    public async Task A_rotation_does_not_silently_replace_another_users_change()
    {
        var folder = Project("config", ("one", "one"), ("theirs", "theirs"));
        await RunAsync("config", "create", "shared", $"{folder}/one");
        var page = await OpenAsync("configs");
        await page.Button("Rotate shared").ClickAsync();
        await RunAsync("config", "update", "shared", $"{folder}/theirs");
        await page.OpenDialog().GetByLabel("Content").FillAsync("mine");
        await page.Confirmation().ClickAsync();
        await Expect(page.OpenDialog()).ToContainTextAsync("was changed after you opened this dialog");
        await Expect(page.OpenDialog().GetByLabel("Content")).ToHaveValueAsync("mine");
        Assert.That(await RunAsync("config", "inspect", "--pretty", "shared"), Does.EndWith("theirs"));
    }

    [Test]
    public async Task A_fix_is_quoted_and_never_takes_a_label_that_a_task_needs()
    {
        await RunAsync("node", "update", "--label-add", "disk=ssd", "host1");
        await RunAsync("service", "create", "-q", "--name", "fast", "--constraint", "node.labels.disk==ssd", "sleep", "999");
        await RunAsync("service", "create", "-d", "--name", "slow", "--constraint", "node.labels.disk==hdd", "sleep", "999");
        await RunAsync("service", "create", "-d", "--name", "racked", "--constraint", "node.labels.room==Rack 4", "sleep", "999");
        var page = await OpenAsync("services/slow");
        await Expect(page.GetByText("this node's tasks need its label disk as it is")).ToBeVisibleAsync();
        await Expect(page.Button("Apply fix")).ToHaveCountAsync(0);

        page = await OpenAsync("services/racked");
        await Expect(page.GetByText("--label-add room='Rack 4' host1")).ToBeVisibleAsync();
        await page.Button("Apply fix").ClickAsync();
        await Expect(page.OpenDialog()).ToContainTextAsync("--label-add 'room=Rack 4' host1");
        await page.ConfirmAsync();
        await _daemon!.Api.WaitRunningAsync("racked", 1);

        page = await OpenAsync("nodes/host1");
        await page.Button("Remove the label disk").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("- task fast.1: cannot move");
    }

    [Test]
    public async Task A_drain_lists_the_tasks_that_cannot_move_and_offers_to_move_volumes()
    {
        await RunAsync("service", "create", "-q", "--name", "stuck", "sleep", "999");
        var page = await OpenAsync("nodes/host1");
        await page.Button("Drain").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("task stuck.1: cannot move, because no other available node");
        await page.OpenDialog().GetByLabel("Volumes").SelectOptionAsync("move");
        await Expect(page.OpenDialog()).ToContainTextAsync("swarmnet node drain --move-volumes host1");
        await Expect(page.Preview()).ToContainTextAsync("volumes: + move");
        await PageBrowser.CheckWidthsAsync(page, "drain");
        Assert.That(await RunAsync("node", "drain", "--dry-run", "host1"), Does.Contain("task stuck.1: cannot move"));
        Assert.That(await RunAsync("node", "ls"), Does.Contain("Active"));
    }

    [Test]
    public async Task A_restore_warns_before_the_name_is_typed()
    {
        if (Programs.Find("restic") is null || !Environment.IsPrivilegedProcess)
            Assert.Ignore("needs restic and root");
        var folder = Project("members", ("password", "correct horse"));
        await RunAsync("secret", "create", "restic", $"{folder}/password");
        await RunAsync(
            "service", "create", "-q", "--name", "members", "--replicas", "2", "--mount", "source=data-{{.Task.Slot}},target=/mnt",
            "sh", "-c", "echo row >/mnt/rows; exec sleep 999");
        await RunAsync("volume", "backup", "--repository", $"{folder}/backups", "--password-secret", "restic", "--consistency", "live", "data-1");
        await RunAsync("volume", "backup", "data-1");
        var page = await OpenAsync("volumes/data-1");
        await page.GetByRole(AriaRole.Button, new() { Name = "Restore snapshot" }).ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync(new Regex("(?s)Warning: .*replica.*restore data-1"));
        await Expect(page.Confirmation()).ToBeDisabledAsync();
    }

    [Test]
    public async Task A_late_difference_and_a_failed_target_are_shown()
    {
        var padding = new string('x', 500);
        await DeployAsync("long", Compose($"labels: {{note: {padding}first}}"));
        await DeployAsync("long", Compose($"labels: {{note: {padding}second}}"));
        var failing = Project("failing", ("compose.yaml", "services: {web: {image: 'false', network_mode: none, restart: 'no'}}"));
        Assert.That((await _daemon!.SwarmnetAsync("stack", "deploy", "-c", $"{failing}/compose.yaml", "long")).ExitCode, Is.EqualTo(6));
        await DeployAsync("long", Compose($"labels: {{note: {padding}fourth}}"));
        var page = await OpenAsync("stacks/long");
        await Expect(page.Locator("ins").Filter(new() { HasText = "second" })).ToHaveTextAsync(new Regex("^…x{40}second$"));
        await page.Button("Roll back to this revision").First.ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("the deployment of revision 3 failed");
        await page.Keyboard.PressAsync("Escape");
        await page.Button("Roll back to this revision").Last.ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync(new Regex("xfourth -> .*xfirst"));
    }

    [Test]
    public async Task A_lost_connection_leaves_the_outcome_unknown()
    {
        await RunAsync("service", "create", "-q", "--name", "cut", "--replicas", "0", "sleep", "999");
        var page = await OpenAsync("services/cut");
        await page.Button("Restart").ClickAsync();
        await Expect(page.Confirmation()).ToBeEnabledAsync();
        await page.RouteAsync("**/run", route => route.AbortAsync());
        await page.Confirmation().ClickAsync();
        await Expect(page.OpenDialog()).ToContainTextAsync("the outcome is unknown");
        await Expect(page.OpenDialog()).Not.ToContainTextAsync("failed");
    }

    [Test]
    public async Task A_form_says_what_it_needs_keeps_its_input_and_returns_the_focus()
    {
        var page = await OpenAsync("secrets");
        await page.Button("Create a secret").ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("Enter a name that begins with a letter or digit");
        await page.OpenDialog().GetByLabel("Name").FillAsync("taken");
        await page.OpenDialog().GetByLabel("Content").FillAsync("typed with care");
        await Expect(page.Confirmation()).ToBeEnabledAsync();
        await RunAsync("secret", "create", "taken", "/etc/passwd");
        await page.Confirmation().ClickAsync();
        await Expect(page.Preview()).ToContainTextAsync("already exists");
        await Expect(page.OpenDialog().GetByLabel("Content")).ToHaveValueAsync("typed with care");
        await page.SetViewportSizeAsync(390, 844);
        Assert.That(await page.OpenDialog().EvaluateAsync<bool>("dialog => dialog.scrollWidth <= dialog.clientWidth"), "it fits a phone");
        await page.Keyboard.PressAsync("Escape");
        await Expect(page.Button("Create a secret")).ToBeFocusedAsync();
    }

    private static string Compose(string more = "hostname: web", string deploy = "", int replicas = 0) =>
        $"services:\n  web: {{image: sleep, command: '999', network_mode: none, {more}, deploy: {{replicas: {replicas}{deploy}}}}}";

    private static async Task DeployAsync(IPage page)
    {
        await page.Button("Preview and deploy").ClickAsync();
        await page.ConfirmAsync();
    }

    private Task<string> DeployAsync(string stack, string compose) =>
        RunAsync("stack", "deploy", "-c", $"{Project(stack, ("compose.yaml", compose))}/compose.yaml", stack);

    private string Project(string name, params (string Path, string Text)[] files)
    {
        var folder = Path.Combine(_daemon!.Scratch, name);
        foreach (var (path, text) in files)
        {
            Directory.CreateDirectory(Path.GetDirectoryName($"{folder}/{path}")!);
            File.WriteAllText($"{folder}/{path}", text);
        }
        return folder;
    }

    private Task<string> MountTypesAsync(string service) =>
        InspectAsync(service, "{{range .Spec.TaskTemplate.ContainerSpec.Mounts}}{{.Type}} {{end}}");

    private Task<string> InspectAsync(string service, string format) => RunAsync("service", "inspect", "--format", format, service);

    private async Task<string> RunAsync(params string[] arguments) => (await _daemon!.SwarmnetAsync(arguments)).Succeeded();

    private async Task<IPage> OpenAsync(string path)
    {
        var page = await _browser!.OpenAsync((await RunAsync("ui", "--no-open")).Replace("/#", $"/{path}#"));
        await Expect(page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Heading, new() { Level = 1 })).ToBeVisibleAsync();
        return page;
    }
}
