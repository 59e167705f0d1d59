using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Volumes;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Restores with <c>--from</c>. Service db mounts the volume new.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RestoreSourceTests
{
    private const string Create = "service create -d --no-resolve-image";
    private const string Restore = "/swarmnet/v1/volume-backups/new/restore";
    private const string Location = "s3:https://s3.test:9000/vault/shop";

    private CommandCluster _shop = null!;

    private BackupRun Run => _shop.Cluster.State.All(StoredKinds.BackupRuns).Values.Single();

    private string Command => string.Join(' ', Run.Settings.Command);

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        await _shop.SucceedAsync($"{Create} --name db --mount src=new,dst=/d app");
        await _shop.Host.CreateNamespaceAsync("prod");
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [TestCase("load-old", null, "load-old")]
    [TestCase("load-old", "", "load-old")]
    [TestCase("load-old", "load-new", "load-new")]
    [TestCase(null, "load-new", "load-new")]
    [TestCase("", "load-new", "")]
    public async Task The_dump_of_another_volume_is_loaded_with_a_stored_command(string? ofOld, string? ofNew, string chosen)
    {
        SetPolicy("", "old", ofOld);
        SetPolicy("", "new", ofNew);
        await _shop.SucceedAsync("volume restore -d --from old new");
        Assert.That((Command, Run.Kind), Is.EqualTo((chosen, chosen is "" ? RunKind.FileRestore : RunKind.DumpIntoClone)));
    }

    [Test]
    public async Task A_preset_does_not_load_the_dump_of_another_command()
    {
        SetPolicy("", "old", "load-old");
        Expect(201, await _shop.Host.PostAsync("/secrets/create", """{"Name":"key","Data":"c2VjcmV0Cg=="}"""));
        await _shop.SucceedAsync($"volume backup --repository /backups --password-secret key --dump {DumpPreset.Names[0]} new");
        await _shop.SucceedAsync("volume restore -d --from old new");
        Assert.That(Command, Is.EqualTo("load-old"));
    }

    [TestCase("psql -h pg", true)]
    [TestCase("mongorestore --uri mongodb://other,pg/?replicaSet=rs0", true)]
    [TestCase("psql -U pg -d pg -h localhost", false)]
    public async Task The_command_of_the_source_is_refused_if_it_would_overwrite_the_source(string command, bool isRefused)
    {
        await _shop.SucceedAsync($"{Create} --name pg --mount src=old,dst=/d app");
        SetPolicy("", "old", command);
        var outcome = await _shop.RunAsync("volume restore -d --from old new");
        Assert.That(outcome.Error, isRefused ? Does.Contain("would overwrite its data") : Is.Empty);
    }

    [Test]
    public async Task A_copy_from_another_namespace_uses_the_policy_there_and_is_audited_in_both()
    {
        SetPolicy("prod", "new", "load");
        var user = await _shop.Host.CreateUserAsync("ann", "deployer:default", "deployer:prod");
        using var audit = new TemporaryAuditLog(_shop.Host);

        var response = Expect(200, await user.PostAsync(Restore, """{"From":"prod/new"}"""));

        Assert.That((Run.Namespace, Run.SourceNamespace, Command, Run.Settings.Repository.Location), Is.EqualTo(("", "prod", "load", Location)));
        Assert.That(Run.Settings.CommandAccess, Does.Not.Contain(BackupSettings.AnyAccess));
        Assert.That(response.Body, Does.Not.Contain("s3.test").And.Not.Contain("load"));
        Assert.That((await audit.Log.SearchAsync(new(), default)).Select(entry => $"{entry.Namespace}: {entry.Target}"),
            Is.EquivalentTo(["default: new from prod/new", "prod: new to default/new"]));
    }

    [TestCase("deployer:default", "viewer:prod")]
    [TestCase("viewer:default", "deployer:prod")]
    public async Task A_user_who_may_not_restore_in_both_namespaces_learns_nothing(string here, string there)
    {
        SetPolicy("prod", "data", "load");
        var user = await _shop.Host.CreateUserAsync("ann", here, there);
        var messages = new List<string>();
        foreach (var source in (string[])["prod/data", "prod/none", "none/data"])
            messages.Add(Expect(403, await user.PostAsync(Restore, $$"""{"From":"{{source}}"}""")).Message.Replace("none", "prod"));
        Assert.That(messages, Has.All.EqualTo(messages[0]));
    }

    [Test]
    public async Task No_task_of_another_namespace_is_cloned()
    {
        await _shop.SucceedAsync($"{Create} --namespace prod --name db --mount src=new,dst=/d app");
        SetPolicy("prod", "new", "load");
        await _shop.SucceedAsync("volume restore -d --from prod/new spare");
        Assert.That(Run.Kind, Is.EqualTo(RunKind.FileRestore));
    }

    [TestCase("prod/none", "prod/none has no backup policy")]
    [TestCase("none/new", "namespace none does not exist")]
    [TestCase("*/new", "invalid namespace")]
    [TestCase("prod/a/b", "invalid volume name")]
    public async Task A_source_in_another_namespace_never_uses_the_repository_of_the_target(string source, string error)
    {
        SetPolicy("", "new", "load");
        Assert.That((await _shop.RunAsync($"volume restore -d --from {source} new")).Error, Does.Contain(error));
    }

    [Test]
    public void The_target_continues_its_own_backups_after_a_copy([Values(BackupConsistency.Stop, BackupConsistency.Command)] BackupConsistency kind)
    {
        var rig = new BackupRig("data");
        rig.SetPolicy("data", consistency: kind);
        rig.Write("prod");
        rig.BackUp("data");
        rig.Snapshots[0] = rig.Snapshots[0] with { Host = "prod/data" };
        rig.Retag(tag => tag.StartsWith("lineage=", StringComparison.Ordinal) ? "lineage=prod" : tag);
        rig.Write("much more test data");
        rig.BackUp("data");

        var run = rig.Restore("data", one => one with { ForeignNamespace = "prod" });

        Assert.That((run.Error, rig.Data, rig.BackUp("data").Warning), Is.EqualTo(("", "prod", "")));
        Assert.That(rig.Snapshots.Count(one => one.Host == "prod/data"), Is.EqualTo(1), "the safety dump is the target's");
        Assert.That(rig.Restore("data").Snapshot, Is.EqualTo(rig.Snapshots.Last(one => !SnapshotNames.IsSafetySnapshot(one.Snapshot)).Snapshot.Id));
    }

    [Test]
    public async Task Errors_name_neither_the_repository_nor_the_secrets_of_another_namespace(
        [Values(ResticOperation.List, ResticOperation.RestoreFiles)] ResticOperation operation)
    {
        SetPolicy("prod", "new", "");
        await _shop.SucceedAsync("volume restore -d --from prod/new new");
        var call = new StepCall(Run.Settings.Repository, new() { Operation = operation });

        var result = ForeignRepositories.Redact(Run, call, new() { Error = $"{Location}: lookup s3.test: GET /vault/shop/config" });

        Assert.That(result.Error, Is.Not.Empty.And.Not.Contain("s3.test").And.Not.Contain("vault"));
        Assert.That(() => ForeignRepositories.RequireSecrets(_shop.Cluster.State, Run, call),
            Throws.TypeOf<StorageException>().With.Message.Not.Contains("prod-password"));
    }

    [TestCase("volume backup --like data uploads", "shop_data")]
    [TestCase("volume restore -d --from data spare", "shop_data")]
    [TestCase("volume backup --repository /backups --password-secret restic new", "shop_restic")]
    [TestCase("volume backup --repository /backups --password-secret shop_restic uploads", "shop_uploads")]
    public async Task A_name_without_its_stack_prefix_gets_a_suggestion(string command, string suggested)
    {
        await _shop.SucceedAsync($"{Create} --name web --mount src=shop_uploads,dst=/u app");
        Expect(201, await _shop.Host.PostAsync("/secrets/create", """{"Name":"shop_restic","Data":"c2VjcmV0Cg=="}"""));
        SetPolicy("", "shop_data", "");
        Assert.That((await _shop.RunAsync(command)).Error, Does.Contain($"Did you mean {suggested}?"));
    }

    [Test]
    public async Task Force_is_recorded_in_the_run()
    {
        SetPolicy("", "new", "load");
        await _shop.SucceedAsync("volume restore -d --force new");
        Assert.That(Run.IsForced);
    }

    /// <param name="restoreCommand">empty for a policy of files; null for no policy</param>
    private void SetPolicy(string ns, string volume, string? restoreCommand)
    {
        if (restoreCommand is null)
            return;
        var settings = new BackupSettings { Repository = new() { Location = Location, PasswordSecret = "prod-password" } };
        if (restoreCommand.Length > 0)
            settings = settings with
            {
                Consistency = BackupConsistency.Command, Command = ["dump"], RestoreCommand = [.. restoreCommand.Split(' ')],
                CommandAccess = [BackupSettings.AnyAccess],
            };
        _shop.Cluster.Plane.Apply(Change.Create(new BackupPolicy { Namespace = ns, Volume = volume, Settings = settings }));
    }
}
