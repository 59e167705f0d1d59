using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Deployments;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A remote client deploys from the folder that each step names: "a/deploy" is inside the checkout "a". A mount
/// is SOURCE:TARGET, optionally followed by =VOLUME for the key x-swarmnet-volume.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed partial class PathTableTests
{
    private const string Deploy = "stack deploy -d --resolve-image never shop";

    private readonly string _home = Directory.CreateTempSubdirectory("swarmnet-checkouts-").FullName;
    private ApiHost _host = null!;
    private TestUser _user = null!;

    private Service App => _host.State.ServiceNamed("shop_app")!;

    private string Mounts => string.Join(
        ' ', App.Spec.Template.Container.Mounts.Select(mount => Path.Join(mount.Source, mount.Volume?.Subpath)));

    private IEnumerable<StackPathTable> Tables => _host.State.All(StoredKinds.StackPathTables).Values;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _user = await _host.CreateUserAsync("ann", "deployer");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        Directory.Delete(_home, recursive: true);
    }

    [TestCase("a", "./data:/d", "a/deploy", "../data:/d")]
    [TestCase("a/deploy", "./data:/d", "a", "./deploy/data:/d")]
    [TestCase("a", "./deploy/data:/d", "a/deploy", "./data:/d")]
    [TestCase("a/one", "./data:/d", "a/two", "../one/data:/elsewhere")]
    [TestCase("a/deploy", "./data:/d ./data/wal:/w", "a", "./deploy/data:/d ./deploy/data/wal:/w")]
    [TestCase("a", "./data:/d ./deploy/data:/e", "a/deploy", "../data:/d ./data:/e")]
    public async Task A_path_that_names_the_same_folder_keeps_its_volume_in_every_checkout(
        string first, string before, string second, string after)
    {
        await DeployAsync(first, before);
        var mounts = Mounts;
        Assert.That(await DeployAsync(second, after), Does.Contain("keeps the data of that path"));
        Assert.That(Mounts, Is.EqualTo(mounts));
        Assert.That(await DeployAsync("other/checkout", after), Does.Not.Contain("keeps the data of that path"));
        Assert.That(Mounts, Is.EqualTo(mounts));
    }

    [TestCase("./data:/d", "a", "./trial/data:/d")]
    [TestCase("./data:/d", "b", "./trial/data:/d")]
    [TestCase("./live/data:/d", "a", "./data:/d")]
    [TestCase("./data:/d", "a", "../data:/d")]
    [TestCase("./data:/d", "b/deploy", "../data:/d")]
    [TestCase("./16/data:/d", "a", "./17/data:/d")]
    public async Task An_ambiguous_change_is_refused_by_the_deployment_and_its_previews(
        string before, string folder, string after)
    {
        await DeployAsync("a", before);
        var index = _host.State.Index;
        var outcome = await RunAsync(folder, after);
        Assert.That((outcome.ExitCode, outcome.Error.Contains("it is unclear whether")), Is.EqualTo((4, true)), outcome.Error);
        Assert.That(await RunAsync(folder, after, $"{Deploy} --dry-run"), Is.EqualTo(outcome));
        Assert.That(await RunAsync(folder, after, "stack diff --resolve-image never shop"), Is.EqualTo(outcome));
        Assert.That(_host.State.Index, Is.EqualTo(index));
    }

    [Test]
    public async Task Both_suggested_keys_work_and_are_needed_only_once(
        [Values("./trial/data", "../data")] string path, [Values] bool keepsData)
    {
        await DeployAsync("a", "./data:/d ./data/wal:/w");
        var volume = SuggestionsOf(await RunAsync("a", $"{path}:/d {path}/wal:/w"))[keepsData ? 0 : 1];
        Assert.That(volume == "shop_path.data", Is.EqualTo(keepsData));
        Assert.That(await DeployAsync("a", $"{path}:/d={volume} {path}/wal:/w"), Does.Contain($"{volume}\n"));
        Assert.That(Mounts, Is.EqualTo($"{volume} {volume}/wal"));
        await DeployAsync("b/c", $"{path}:/d {path}/wal:/w");
        Assert.That(Mounts, Is.EqualTo($"{volume} {volume}/wal"));
    }

    [Test]
    public async Task A_new_folder_does_not_get_the_volume_that_is_named_like_it()
    {
        await DeployAsync("a/deploy", "./data:/d");
        await DeployAsync("a", "./deploy/data:/d");
        Assert.That(SuggestionsOf(await RunAsync("a", "./data:/d")), Is.EqualTo(["shop_path.data", "shop_path.data-2"]));
        Assert.That(SuggestionsOf(await RunAsync("b", "./deploy/data:/d ./data:/e"))[1], Is.EqualTo("shop_path.data-2"));
        Assert.That(await DeployAsync("b", "./deploy/data:/d ./data:/e=shop_path.data-2"),
            Does.Contain("./deploy/data -> volume shop_path.data\n").And.Contain("./data -> shop_path.data-2\n"));
        Assert.That(Mounts, Is.EqualTo("shop_path.data shop_path.data-2"));
    }

    [Test]
    public async Task A_key_does_not_make_another_path_share_its_volume() => Assert.That(
        SuggestionsOf(await RunAsync("a", "./old:/o=shop_path.data ./data:/d")),
        Is.EqualTo(["shop_path.data", "shop_path.data-2"]));

    [Test]
    public async Task A_moved_path_finds_its_volume_when_it_returns([Values] bool removesStack)
    {
        await DeployAsync("a/deploy", "./data:/d");
        await CreateVolumeAsync("shop_path.data");
        await DeployAsync("a", "./deploy/data:/d");
        if (removesStack)
            await SucceedAsync("a", "", "stack rm -d shop");
        else
            await DeployAsync("a", "./other:/d=shop_path.other");
        await DeployAsync("b", "./deploy/data:/d");
        Assert.That(Mounts, Is.EqualTo("shop_path.data"));
    }

    [Test]
    public async Task A_removed_stack_follows_a_move_only_if_the_folder_is_the_same()
    {
        await DeployAsync("a", "./data:/d");
        await CreateVolumeAsync("shop_path.data");
        await SucceedAsync("a", "", "stack rm -d shop");
        Assert.That(SuggestionsOf(await RunAsync("a", "./trial/data:/d")), Is.EqualTo(["shop_path.data", "shop_path.trial.data"]));
        await DeployAsync("a/deploy", "../data:/d");
        Assert.That(Mounts, Is.EqualTo("shop_path.data"));
    }

    [TestCase("./data:/d ./logs:/l"), TestCase("./data/db:/d")]
    public async Task A_new_path_that_abandons_no_data_needs_no_key(string mounts)
    {
        await DeployAsync("a", "./data:/d");
        await DeployAsync("a", mounts);
        Assert.That(App.Revision, Is.EqualTo(2));
    }

    [Test]
    public async Task A_record_ends_with_its_volume()
    {
        await DeployAsync("a", "./trial/data:/d=shop_path.data");
        await SucceedAsync("a", "", "stack rm -d shop"); // no task has created the volume
        await DeployAsync("a", "./trial/data:/d");
        Assert.That(Mounts, Is.EqualTo("shop_path.trial.data"));
    }

    [Test]
    public async Task After_a_rollback_each_path_still_has_its_own_volume()
    {
        await DeployAsync("a", "./data:/d");
        await _host.CompleteDeploymentsAsync();
        await CreateVolumeAsync("shop_path.data");
        await DeployAsync("a", "./trial/data:/d=shop_path.trial.data");
        await CreateVolumeAsync("shop_path.trial.data");
        await SucceedAsync("a", "", "stack rollback -d --to 1 shop");
        Assert.That(Mounts, Is.EqualTo("shop_path.data"));
        await DeployAsync("b", "./trial/data:/d");
        Assert.That(Mounts, Is.EqualTo("shop_path.trial.data"));
        await DeployAsync("b", "./data:/d");
        Assert.That(Mounts, Is.EqualTo("shop_path.data"));
    }

    [Test]
    public async Task A_path_that_was_moved_before_the_table_existed_needs_the_key_once()
    {
        await DeployAsync("a", "./data:/d");
        await _host.ApplyAsync(Change.Delete(Tables.Single()));
        Assert.That(SuggestionsOf(await RunAsync("b", "./app/data:/d"))[0], Is.EqualTo("shop_path.data"));
        await DeployAsync("b", "./app/data:/d=shop_path.data");
        await DeployAsync("b", "./app/data:/d");
        Assert.That((Mounts, App.Revision), Is.EqualTo(("shop_path.data", 1)));
        Assert.That(SuggestionsOf(await RunAsync("b", "./trial/app/data:/d"))[0], Is.EqualTo("shop_path.data"));
    }

    [Test]
    public async Task An_unchanged_deployment_does_not_write_the_table()
    {
        await DeployAsync("a", "./data:/d");
        var version = Tables.Single().Meta.Version;
        await DeployAsync("a", "./data:/d");
        Assert.That(Tables.Single().Meta.Version, Is.EqualTo(version));
    }

    [Test]
    public async Task A_new_table_deletes_those_without_services_and_volumes()
    {
        Expect(201, await _host.PostAsync("/swarmnet/v1/namespaces", """{"Name":"blue"}"""));
        Expect(200, await _host.PostAsync("/swarmnet/v1/stacks/elsewhere/paths", """{"Paths":[]}"""));
        _user = await _host.CreateUserAsync("bob", "deployer:blue");
        await SucceedAsync("a", "./data:/d", $"-n blue {Deploy}");
        await CreateVolumeAsync(EngineNames.Of("blue", "kept_path.data"));
        foreach (var stack in (string[])["kept", "gone", "new"])
            Expect(200, await _host.PostAsync(
                $"/ns/blue/swarmnet/v1/stacks/{stack}/paths", """{"Paths":[{"Path":"./a","Source":"/a","VolumePath":"./data/a"}]}"""));
        Assert.That(Tables.Select(table => table.Stack), Is.EqualTo(["elsewhere", "kept", "new", "shop"]));
    }

    [Test]
    public async Task A_table_is_private_to_its_namespace_and_is_removed_with_it()
    {
        Expect(201, await _host.PostAsync("/swarmnet/v1/namespaces", """{"Name":"blue"}"""));
        Expect(200, await _host.PostAsync("/ns/blue/swarmnet/v1/stacks/shop/paths", """{"Paths":[{"Path":"./a","Source":"/srv/a"}]}"""));
        Assert.That((await _host.GetAsync("/ns/blue/swarmnet/v1/paths?stack=shop")).Body, Does.Contain("/srv/a"));
        Assert.That((await _host.GetAsync("/swarmnet/v1/paths?stack=shop")).Body, Does.Not.Contain("/srv/a"));
        Assert.That((await _host.RunLineAsync("namespace rm blue")).ExitCode, Is.Zero);
        Assert.That(Tables, Is.Empty);
    }

    [TestCase("null", "Path")]
    [TestCase("""{"Path":"/a","Source":"/a"}""", "Path")]
    [TestCase("""{"Path":"./a","Source":"a"}""", "Source")]
    [TestCase("""{"Path":"./a","Source":"/a","VolumePath":"a"}""", "VolumePath")]
    public async Task An_invalid_entry_is_rejected(string entry, string field) => Assert.That(
        Expect(400, await _host.PostAsync("/swarmnet/v1/stacks/shop/paths", $$"""{"Paths":[{{entry}}]}""")).Body,
        Does.Contain($"Paths[0].{field}:"));

    [TestCase("./data:/d=data", "use a name such as shop_path.data")]
    [TestCase("./data:/d=blog_path.data", "cannot be the volume of a project path of stack shop")]
    [TestCase("/srv/data:/d=shop_path.data", "applies only to a bind mount of a project path")]
    [TestCase("./data:/d=shop_path.a ./data:/e=shop_path.b", "the same path has the volume shop_path.a")]
    [TestCase("./data-{{.Task.Slot}}:/d=shop_path.data", "must stay a bind mount")]
    public async Task A_key_that_cannot_apply_is_an_error(string mounts, string message)
    {
        var outcome = await RunAsync("a", mounts);
        Assert.That(outcome.Error, Does.Contain(message).And.Contain("compose.yaml:1"));
        Assert.That((outcome.ExitCode, _host.State.Services.Count), Is.EqualTo((2, 0)));
    }

    [Test]
    public async Task A_bind_mount_that_loses_a_folder_in_the_same_checkout_does_not_keep_its_source()
    {
        _user = await _host.CreateUserAsync("root", "admin");
        Expect(201, await _host.PostAsync("/services/create", $$"""
            {"Name":"shop_app","Labels":{"com.docker.stack.namespace":"shop"},"TaskTemplate":{"ContainerSpec":
             {"Image":"app","Mounts":[{"Type":"bind","Source":"{{_home}}/a/live/data","Target":"/d"}]} } }
            """));
        await DeployAsync("a", "./live/data:/d");
        Assert.That(Mounts, Is.EqualTo($"{_home}/a/live/data"));
        Assert.That((await RunAsync("a", "./live/data:/d=shop_path.other")).Error, Does.Contain("must stay a bind mount"));
        await DeployAsync("a", "./data:/d");
        Assert.That(Mounts, Is.EqualTo("shop_path.data"));
    }

    [Test]
    public async Task A_role_that_only_creates_services_records_the_paths_of_a_new_stack()
    {
        var deployer = await BecomeCreatorAsync();
        await DeployAsync("a", "./data:/d");
        _user = deployer;
        Assert.That((await RunAsync("a", "./trial/data:/d")).Error, Does.Contain("it is unclear whether"));
    }

    [TestCase("./files", "./files", true)]
    [TestCase("./data", "./data", false)]
    [TestCase("../data", "../data", false)]
    [TestCase("./data/wal", "./data/wal", false)]
    [TestCase("./files", "./data", false)]
    public async Task A_role_that_only_creates_services_adds_only_independent_paths(string path, string volume, bool isAdded)
    {
        await DeployAsync("a", "./data:/d");
        var before = Tables.Single().Paths.Single();
        await BecomeCreatorAsync();
        Expect(200, await _user.PostAsync("/swarmnet/v1/stacks/shop/deploy", $$"""
            {"ResolveImages":"never","PathTable":{"Paths":[{"Path":"{{path}}","Source":"{{before.Source}}","VolumePath":"{{volume}}"}]},
             "Namespaces":[{"Services":[{"Spec":{"Name":"shop_new","TaskTemplate":{"ContainerSpec":{"Image":"app"} } } }]}]}
            """));
        RecordedPath[] added = isAdded ? [new() { Path = path, Source = "/dev/null", VolumePath = path }] : [];
        Assert.That(Tables.Single().Paths, Is.EqualTo(added.Prepend(before)));
    }

    /// <returns>the previous user</returns>
    private async Task<TestUser> BecomeCreatorAsync()
    {
        await _host.CreateRoleAsync("creator", "plan:service", "create:service", "create:network", "create:secret");
        (var previous, _user) = (_user, await _host.CreateUserAsync("bob", "viewer", "creator"));
        return previous;
    }

    /// <returns>the volume that keeps the data, then the one that does not</returns>
    private static string[] SuggestionsOf(CliOutcome refusal)
    {
        Assert.That(refusal.ExitCode, Is.EqualTo(4), refusal.Error);
        return [.. Suggestion().Matches(refusal.Error).Select(match => match.Groups[1].Value)];
    }

    private Task CreateVolumeAsync(string name) => _host.ApplyAsync(Change.Create(
        new Volume { Id = $"{_host.State.Index:d10}", Name = name, EngineName = name, NodeId = FakeNode.Id }));

    private Task<string> DeployAsync(string folder, string mounts) => SucceedAsync(folder, mounts, Deploy);

    /// <returns>the notes and warnings</returns>
    private async Task<string> SucceedAsync(string folder, string mounts, string command)
    {
        var outcome = await RunAsync(folder, mounts, command);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }

    private Task<CliOutcome> RunAsync(string folder, string mounts, string command = Deploy)
    {
        var project = Directory.CreateDirectory(Path.Join(_home, folder)).FullName;
        var items = mounts.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(
            mount => mount.Split(':', '=') is [var source, var target, var volume]
                ? $"{{type: bind, source: '{source}', target: {target}, x-swarmnet-volume: {volume}}}"
                : $"'{mount}'");
        File.WriteAllText(
            Path.Join(project, "compose.yaml"), $"services: {{app: {{image: app, volumes: [{string.Join(", ", items)}]}}}}");
        return _user.RunLineAsync(command, context => context with { Folder = project, ReadFile = File.ReadAllBytes });
    }

    [GeneratedRegex(@"x-swarmnet-volume: (\S+)")]
    private static partial Regex Suggestion();
}
