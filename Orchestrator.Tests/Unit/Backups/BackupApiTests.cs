using System.Text.Json.Nodes;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Backups;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BackupApiTests
{
    private const string Data = "/swarmnet/v1/volume-backups/data";
    private const string Cluster = "/swarmnet/v1/cluster-backup";
    private const string Passphrase = """ "Passphrase":"correct horse battery" """;
    private const string Mounts = """ "Mounts":[{"Type":"volume","Source":"data","Target":"/data"}""";

    private ApiHost _host = null!;
    private TestUser _deployer = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _deployer = await _host.CreateUserAsync("dev", "deployer:default");
        Expect(201, await _host.PostAsync("/secrets/create", """{"Name":"key","Data":"c2VjcmV0Cg=="}"""));
        Expect(201, await _host.PostAsync("/secrets/create", """{"Name":"binary","Data":"/wD/"}"""));
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("rclone:remote:path", "", "other backends are not supported")]
    [TestCase("sftp:user@backup.test:/srv", "", "other backends are not supported")]
    [TestCase("backups", "", "expected an absolute folder")]
    [TestCase("/srv/../etc", "", "must not contain")]
    [TestCase("s3:https://user:hunter2@s3.test/bucket", "", "without credentials")]
    [TestCase("s3:https://s3.test", "", "BUCKET")]
    [TestCase("/backups", """ "Schedule":"daily" """, "not a valid schedule")]
    [TestCase("/backups", """ "Schedule":"0 0 30 2 *" """, "never due")]
    [TestCase("/backups", """ "Schedule":"@daily","TimeZone":"Mars/Base" """, "time zone 'Mars/Base' is unknown")]
    [TestCase("/backups", """ "TimeZone":"UTC" """, "requires a schedule")]
    [TestCase("/backups", """ "Consistency":"command" """, "require each other")]
    [TestCase("/backups", """ "Consistency":"live","Command":["pg_dumpall"] """, "require each other")]
    [TestCase("/backups", """ "Consistency":"live","MaxDowntime":1000000000 """, "only to the consistency 'stop'")]
    [TestCase("/backups", """ "KeepLast":-1 """, "from 0 to")]
    [TestCase("/backups", Passphrase, "only to the cluster state")]
    public async Task An_invalid_policy_is_refused(string location, string rest, string error)
    {
        var answer = Expect(400, await _host.PostAsync(Data, Policy(location, rest)));
        Assert.That(answer.Message, Does.Contain(error).And.Not.Contain("hunter2"));
        Assert.That(_host.State.All(StoredKinds.BackupPolicies), Is.Empty);
    }

    [TestCase("""{"Location":"s3:s3.test/bucket","PasswordSecret":"key"}""", "requires secrets with its keys")]
    [TestCase("""{"Location":"/backups","PasswordSecret":"key","Region":"eu"}""", "only to an S3 repository")]
    [TestCase("""{"Location":"/backups","PasswordSecret":"key","CACertificates":"text"}""", "expected PEM")]
    [TestCase("""{"Location":"/backups","PasswordSecret":"none"}""", "secret none not found")]
    [TestCase("""{"Location":"/backups","PasswordSecret":"binary"}""", "one line of UTF-8 text")]
    public async Task An_invalid_repository_is_refused(string repository, string error) => Assert.That(
        Expect(400, await _host.PostAsync(Data, $$"""{"Repository":{{repository}} }""")).Message, Does.Contain(error));

    [Test]
    public async Task A_folder_needs_the_host_mount_permission_in_every_request()
    {
        foreach (var path in (string[])[Data, $"{Data}/snapshots", $"{Data}/restore"])
            Assert.That(Expect(403, await _deployer.PostAsync(path, Policy("/backups"))).Message, Does.Contain("use host-mount"));
        Assert.That(Expect(200, await _host.PostAsync(Data, Policy("/backups"))).Body, Does.Contain("shared mount"));
    }

    [Test]
    public async Task The_files_of_a_host_path_need_the_host_mount_permission()
    {
        const string Folder = "/swarmnet/v1/volume-backups/host-path.srv.shop";
        Expect(200, await _host.PostAsync(Folder, Policy()));
        Expect(200, await _deployer.PostAsync(Data, Policy()));
        (string Path, string Body)[] requests =
        [
            (Folder, Policy()), ($"{Folder}/runs", "{}"), ($"{Folder}/restore", "{}"),
            ($"{Data}/restore", """{"From":"host-path.srv.shop"}"""), ("/swarmnet/v1/volumes/host-path.srv.shop/move?node=b", "{}"),
        ];
        foreach (var (path, body) in requests)
            Assert.That(Expect(403, await _deployer.PostAsync(path, body)).Message, Does.Contain("use host-mount"), path);
    }

    [Test]
    public async Task Secrets_need_the_permission_to_create_services_and_a_command_that_to_exec()
    {
        await _host.CreateRoleAsync("policies", "update:volume-backup");
        var limited = await _host.CreateUserAsync("limited", "policies:default");
        Assert.That(Expect(403, await limited.PostAsync(Data, Policy())).Message, Does.Contain("create service"));
        await _host.CreateRoleAsync("backups", "update:volume-backup", "create:service");
        var user = await _host.CreateUserAsync("ops", "backups:default");
        Expect(200, await user.PostAsync(Data, Policy()));
        Assert.That(Expect(403, await user.PostAsync(Data, Policy(rest: """ "Command":["id"] """))).Message, Does.Contain("create exec"));
    }

    [Test]
    public async Task A_command_does_not_run_in_a_task_that_has_more_access_than_its_author()
    {
        var dump = Policy(rest: """ "Command":["id"] """);
        Expect(200, await _deployer.PostAsync(Data, dump));
        var service = await _host.CreateAsync(PrivilegeRig.Spec("db", Mounts + """,{"Type":"bind","Source":"/srv","Target":"/srv"}]"""));
        var task = await _host.AddTaskAsync(service, 1, TaskState.Running, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Create(new Volume { Id = "1", Name = "data", EngineName = "data", NodeId = FakeNode.Id }));

        Assert.That(() => Target(), Throws.TypeOf<StorageException>().With.Message.Contains("set the command again"));
        Expect(403, await _deployer.PostAsync(Data, dump));
        Assert.That(Expect(403, await _deployer.PostAsync($"{Data}/restore", "{}")).Message, Does.Contain("host-mount"));
        Expect(200, await _host.PostAsync(Data, Policy(rest: """ "Consistency":"command","KeepLast":3 """)));
        Assert.That(() => Target(), Throws.TypeOf<StorageException>().With.Message.Contains("set the command again"));
        Expect(200, await _host.PostAsync(Data, dump));
        Assert.That(Target(), Is.EqualTo(task.Id));

        TaskId Target() => CommandTargets.Find(
            _host.State, BackupScheduler.NewRun(_host.State.All(StoredKinds.BackupPolicies).Values.Single(), "data", "run", default),
            _host.State.Volumes.Values.Single()).Id;
    }

    [TestCase("{}", true)]
    [TestCase("""{"From":"data"}""", false)]
    public async Task A_restore_names_the_volumes_that_it_may_include_and_checks_their_tasks(string request, bool warns)
    {
        const string wal = """{"Type":"volume","Source":"wal","Target":"/wal"}""";
        await _host.CreateAsync(PrivilegeRig.Spec("db", $"{Mounts},{wal}]"));
        var archiver = await _host.CreateAsync(
            PrivilegeRig.Spec("archiver", $$""" "Mounts":[{{wal}},{"Type":"bind","Source":"/srv","Target":"/srv"}]"""));
        await _host.AddTaskAsync(archiver, 1, TaskState.Running, FakeNode.Id.Value);
        await _host.ApplyAsync(Change.Create(new Volume { Id = "2", Name = "wal", EngineName = "wal", NodeId = FakeNode.Id }));
        var node = _host.State.Node(FakeNode.Id)!;
        await _host.ApplyAsync(Change.Update(node with
        {
            Description = node.Description with { Capabilities = AgentCapabilities.Volumes },
        }));
        Expect(200, await _deployer.PostAsync(Data, Policy()));

        var response = Expect(200, await _deployer.PostAsync($"{Data}/restore", request));

        Assert.That(response.Body.Contains("are restored too: wal", StringComparison.Ordinal), Is.EqualTo(warns));
        Assert.That(_host.State.All(StoredKinds.BackupRuns).Values.Single().ForbiddenVolumes, Is.EqualTo(new[] { "wal" }));
    }

    [Test]
    public async Task A_secret_is_in_use_while_a_policy_names_it()
    {
        Expect(200, await _deployer.PostAsync(Data, Policy()));
        Assert.That(Expect(400, await _host.SendAsync("DELETE", "/secrets/key")).Message, Does.Contain("backup policy of volume data"));
        Expect(204, await _deployer.SendAsync("DELETE", Data));
        Expect(204, await _host.SendAsync("DELETE", "/secrets/key"));
    }

    [Test]
    public async Task The_cluster_policy_is_hidden_from_the_users_of_its_namespace()
    {
        Assert.That(Expect(400, await _host.PostAsync(Cluster, Policy())).Message, Does.Contain("passphrase is required"));
        Expect(200, await _host.PostAsync(Cluster, Policy(rest: Passphrase)));
        Expect(200, await _host.PostAsync($"{Cluster}/runs", ""));
        Assert.That(Expect(200, await _host.GetAsync(Cluster)).Body, Does.Not.Contain("horse"));

        Expect(403, await _deployer.GetAsync(Cluster));
        Expect(403, await _deployer.PostAsync($"{Cluster}/snapshots", "{}"));
        foreach (var path in (string[])["", "/cluster/runs", "/swarmnet-cluster/runs"])
            Assert.That(Expect(200, await _deployer.GetAsync($"/swarmnet/v1/volume-backups{path}")).Json.AsArray(), Is.Empty);
        Expect(404, await _deployer.GetAsync("/swarmnet/v1/volume-backups/cluster"));
        Expect(400, await _deployer.PostAsync($"{Data}/restore", """{"From":""}"""));
    }

    [Test]
    public async Task A_policy_belongs_to_its_namespace()
    {
        await _host.CreateNamespaceAsync("blue");
        var other = await _host.CreateUserAsync("blue", "deployer:blue");
        Expect(200, await _deployer.PostAsync(Data, Policy()));
        Expect(404, await other.GetAsync(Data));
        Assert.That(Expect(400, await other.PostAsync(Data, Policy())).Message, Does.Contain("secret key not found"));
    }

    [Test]
    public async Task A_second_request_joins_a_backup_until_it_saves_and_the_metrics_report_no_success()
    {
        Expect(200, await _deployer.PostAsync(Data, Policy()));
        Expect(404, await _deployer.PostAsync($"{Data}/runs", ""));
        await _host.ApplyAsync(
            Change.Create(new Volume { Id = "1", Name = "data", EngineName = "data", NodeId = FakeNode.Id, IsCreated = true }));
        var started = await StartAsync();
        Assert.That(await StartAsync(), Is.EqualTo(started));
        var first = _host.State.All(StoredKinds.BackupRuns).Values.Single();
        await _host.ApplyAsync(Change.Update(first with { Phase = BackupPhase.Saving }));
        Assert.That(await StartAsync(), Is.Not.EqualTo(first.Id));
        Assert.That((await _host.GetAsync("/metrics")).Body,
            Does.Contain("""swarmnet_backup_last_success_timestamp_seconds{kind="volume",volume="data"} 0"""));

        async Task<string?> StartAsync() => (string?)Expect(200, await _deployer.PostAsync($"{Data}/runs", "")).Json["Runs"]![0]!["ID"];
    }

    private static string Policy(string location = "s3:https://s3.test/bucket", string rest = "")
    {
        var policy = JsonNode.Parse($"{{{rest}}}")!;
        policy["Repository"] = new JsonObject { ["Location"] = location, ["PasswordSecret"] = "key" };
        if (!location.StartsWith('/'))
            (policy["Repository"]!["AccessKeySecret"], policy["Repository"]!["SecretKeySecret"]) = ("key", "key");
        return policy.ToJsonString();
    }
}
