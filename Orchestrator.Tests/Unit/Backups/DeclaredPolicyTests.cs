using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Volumes;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Kubernetes.ManifestCluster;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Backup policies in Compose files and claims, against a real API.</summary>
internal sealed class DeclaredPolicyTests
{
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";
    private const string Diff = "stack diff --resolve-image never -c - shop";
    private const string Rollback = "stack rollback -d shop";
    private const string Template = "data-{{.Task.Slot}}";
    private const string Basic = "repository: /backups/, password-secret: restic, region: ''";
    private const string Listing =
        $"volume snapshots --repository /backups --password-secret shop_restic '{Template}'";

    private ManifestCluster _cluster = null!;

    private BackupPolicy[] Policies => [.. _cluster.State.All(StoredKinds.BackupPolicies).Values];

    [SetUp]
    public async Task StartAsync() => _cluster = await ManifestCluster.StartAsync();

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [Test]
    public async Task A_rollback_does_not_shorten_the_retention()
    {
        await _cluster.OkAsync(Deploy, Compose($"{Basic}, keep-last: 1"));
        await _cluster.OkAsync(Deploy, Compose($"{Basic}, keep-last: 30, schedule: '@daily'"));
        Assert.That((await _cluster.RunAsync(Rollback)).Error, Does.Contain("keeps its longer retention"));
        Assert.That((Policies.Single().Settings.Retention.Last, Policies.Single().Schedule), Is.EqualTo((30, "")));
    }

    [Test]
    public async Task A_rollback_of_the_application_does_not_end_its_backups()
    {
        await _cluster.OkAsync(Deploy, Compose(null));
        await _cluster.OkAsync(Deploy, Compose(Basic).Replace("image: ", "image: next/", StringComparison.Ordinal));
        Assert.That((await _cluster.RunAsync(Rollback)).Error, Does.Contain("is kept"));
        await _cluster.Host.CompleteDeploymentsAsync();
        Assert.That(Policies, Has.Length.EqualTo(1));
    }

    [Test]
    public async Task A_command_keeps_a_backslash_in_double_quotes()
    {
        await _cluster.OkAsync(Deploy, Compose($"""{Basic}, command: 'dump "a\r\\1\"" b\c'"""));
        Assert.That(Policies.Single().Settings.Command, Is.EqualTo(["dump", "a\\r\\1\"", "bc"]));
    }

    [Test]
    public async Task A_policy_is_shown_changed_and_rolled_back_without_an_update_of_its_service()
    {
        var first = Compose($"{Basic}, command: dump 'a b', restore-command: [load], members: one, keep-last: 3");
        var second = Compose($"{Basic}, keep-last: 2, schedule: '@daily'");
        Assert.That((await _cluster.RunAsync(Diff, first)).Out, Does.Contain($"+ backup policy {Template}"));
        await _cluster.OkAsync(Deploy, first);
        Assert.That(Policies.Single().Settings.Command, Is.EqualTo(["dump", "a b"]));
        var service = _cluster.Service("shop_db").Revision;

        var diff = await _cluster.RunAsync(Diff, second);
        Assert.That(diff.ExitCode, Is.EqualTo(ExitCode.Changes));
        Assert.That(diff.Out, Does.Contain("keep-last: 3 -> 2").And.Contain("members: one -> all"));
        await _cluster.OkAsync(Deploy, second);
        await _cluster.OkAsync(Diff, second);
        Assert.That(await _cluster.OkAsync("stack history shop"), Does.Contain($"~ backup policy {Template}"));

        await _cluster.OkAsync(Rollback);
        await _cluster.OkAsync(Diff, first);
        Assert.That(_cluster.Service("shop_db").Revision, Is.EqualTo(service));
    }

    [Test]
    public async Task A_preset_is_shown_by_its_name_and_equals_that_of_the_flag(
        [Values("postgres", "mariadb", "mysql", "mongodb")] string preset)
    {
        await _cluster.OkAsync(Deploy, Compose(Basic));
        var declared = Compose($"{Basic}, dump: {preset}");
        Assert.That((await _cluster.RunAsync(Diff, declared)).Out, Does.Contain(preset).And.Not.Contain("printenv"));
        await _cluster.OkAsync($"volume backup --dump {preset} {Template}");
        await _cluster.OkAsync(Diff, declared);
        Assert.That(await _cluster.OkAsync($"volume backup --show {Template}"), Does.Match($"Dump: +{preset}").And.Not.Contain("printenv"));
        Assert.That(Policies.Single().Settings.RestoreCommand, Is.Not.Empty);
    }

    [TestCase($"{Basic}, dump: oracle", "expected one of postgres, mariadb, mysql, mongodb")]
    [TestCase($"{Basic}, dump: postgres, command: dump", "dump replaces command")]
    [TestCase($"{Basic}, schedule: daily", "not a valid schedule")]
    [TestCase($"{Basic}, members: one", "requires a dump command")]
    [TestCase($"{Basic}, restore-command: load", "requires a dump command")]
    [TestCase($"{Basic}, keep_last: 1", "keep-last")]
    [TestCase("repository: /backups, password-secret: none", "secret none not found")]
    [TestCase("repository: '', password-secret: restic", "are required")]
    public async Task An_invalid_policy_stops_the_whole_deployment(string policy, string error)
    {
        var index = _cluster.State.Index;
        Assert.That((await _cluster.RunAsync(Deploy, Compose(policy))).Error, Does.Contain(error));
        Assert.That(_cluster.State.Index, Is.EqualTo(index));
    }

    [Test]
    public async Task A_policy_for_a_volume_that_backups_cannot_read_is_refused() => Assert.That(
        await _cluster.RefusedAsync(ExitCode.Failed, Deploy, Compose(Basic) + "\n    driver: plugin"),
        Does.Contain("only local volumes"));

    [Test]
    public async Task A_deployment_and_a_rollback_need_the_permissions_of_the_command()
    {
        await _cluster.OkAsync(Deploy, Compose(Basic));
        await _cluster.OkAsync(Deploy, Compose($"{Basic}, keep-last: 1"));
        var deployer = await _cluster.Host.CreateUserAsync("dev", "deployer:default");
        var plan = Expect(403, await deployer.PostAsync("/swarmnet/v1/stacks/shop/plan", """
            {"Namespaces":[{"BackupPolicies":[
              {"Spec":{"Volume":"data","Stack":"shop","Repository":{"Location":"/backups","PasswordSecret":"shop_restic"}}}]}]}
            """));
        Assert.That(plan.Body, Does.Contain("use host-mount"));
        Assert.That(Expect(403, await deployer.PostAsync("/swarmnet/v1/stacks/shop/plan-rollback", "{}")).Message,
            Does.Contain("use host-mount"));
    }

    [Test]
    public async Task A_policy_is_removed_only_on_request_and_with_the_command_for_its_snapshots(
        [Values($"{Deploy} --prune", Rollback, "stack rm -d shop")] string command)
    {
        await _cluster.OkAsync("namespace create team");
        await _cluster.OkAsync($"-n team {Deploy}", Compose(null));
        await _cluster.OkAsync($"-n team {Deploy}", Compose(Basic));
        Assert.That(await WarningsAsync($"-n team {Deploy}", Compose(null)), Does.Contain("stays in effect"));
        Assert.That(Policies, Has.Length.EqualTo(1));
        Assert.That(
            await WarningsAsync($"-n team {command}", Compose(null)), Does.Contain($"--namespace team {Listing}"));
        await _cluster.Host.CompleteDeploymentsAsync();
        Assert.That(Policies, Is.Empty);
    }

    [Test]
    public async Task A_policy_from_a_command_is_never_pruned_and_is_replaced_with_a_warning()
    {
        await _cluster.OkAsync(Deploy, Compose(null));
        await _cluster.OkAsync(
            $"volume backup --repository /backups --password-secret shop_restic --keep-last 9 {Template}");
        await _cluster.OkAsync($"{Deploy} --prune", Compose(null));
        Assert.That(await WarningsAsync(Deploy, Compose("repository: /other, password-secret: restic")),
            Does.Match("set by a command.*keep-last: - 9").And.Contain(Listing));
        Assert.That(await WarningsAsync($"volume backup --keep-last 2 {Template}"), Does.Contain("reverts the change"));
        await _cluster.OkAsync($"{Rollback} --to 1");
        Assert.That(Policies, Has.Length.EqualTo(1));
        Assert.That(await _cluster.RefusedAsync(ExitCode.Conflict, $"{Deploy}2", Compose(Basic)),
            Does.Contain("belongs to stack shop"));
    }

    [Test]
    public async Task A_deployment_rotates_the_password_of_existing_snapshots_and_a_rollback_keeps_it()
    {
        await using var shop = await CommandCluster.StartAsync();
        const string FromFile = "stack deploy -d --resolve-image never shop";
        await shop.SucceedAsync(FromFile, Compose(Basic));
        await shop.SucceedAsync(FromFile, Compose(Basic, "second"));
        var policy = new BackupCatalog(shop.Cluster.State).Policies.Single();
        shop.Cluster.Plane.Apply(Change.Create(
            BackupScheduler.NewRun(policy, "data-1", "run", default) with { Phase = BackupPhase.Succeeded }));

        var deployed = await shop.RunAsync(FromFile, Compose(Basic, "third"));
        Assert.That((deployed.ExitCode, deployed.Error.Contains("keep the new password")), Is.EqualTo((0, true)), deployed.Error);
        await shop.SucceedAsync(Rollback);
        Assert.That(shop.Cluster.State.In("").SecretNamed("shop_restic")!.Data.ToArray(),
            Is.EqualTo("third"u8.ToArray()));
    }

    [Test]
    public async Task A_rollback_brings_back_no_earlier_S3_key([Values] bool isRenamed)
    {
        foreach (var (name, key) in new[] { ("key", "revoked"), (isRenamed ? "new-key" : "key", "valid") })
            await _cluster.OkAsync(Deploy, Compose(
                $"repository: 's3:https://s3.test/b', password-secret: restic, access-key-secret: {name}, secret-key-secret: {name}")
                .Replace("secrets: { ", $"secrets: {{ {name}: {{ content: {key} }}, ", StringComparison.Ordinal));

        await _cluster.OkAsync(Rollback);

        var repository = Policies.Single().Settings.Repository;
        Assert.That(RepositorySecrets.Resolve(_cluster.State, "", repository).SecretKey, Is.EqualTo("valid"));
    }

    [TestCase(Deploy + " --prune", "shop_")]
    [TestCase("apply -f -", "")]
    public async Task Claims_and_claim_templates_declare_policies(string command, string prefix)
    {
        const string Annotations = "swarmnet.backup.repository: /backups, swarmnet.backup.password-secret: restic/key";
        Assert.That(await WarningsAsync(command, Manifests(Annotations)), Does.Not.Contain("has no backup policy"));
        Assert.That(
            Policies.Select(one => one.Volume), Is.EqualTo([prefix + "data-db-{{.Task.Slot}}", prefix + "files"]));
        await _cluster.ApplyAsync(Secret("unrelated", "a: b"));
        Assert.That(Policies, Has.Length.EqualTo(2));
        await _cluster.OkAsync(command, Manifests($"{Annotations}, swarmnet.backup.keep-last: '4'"));
        Assert.That(Policies.Select(one => one.Settings.Retention.Last), Is.EqualTo([4, 4]));
        Assert.That((await _cluster.RunAsync(command, Manifests($"{Annotations}, swarmnet.backup.kep: '4'"))).Error,
            Does.Contain("swarmnet.backup.kep: unknown key"));
        Assert.That(await WarningsAsync(command, Manifests("")), Does.Contain("no longer be backed up"));
        await _cluster.Host.CompleteDeploymentsAsync();
        Assert.That(Policies, Is.Empty);
        Assert.That(_cluster.Service(prefix + "db").Revision, Is.EqualTo(1));
    }

    private static string Compose(string? policy, string password = "first") => $$"""
        services: { db: { image: app, network_mode: host, volumes: ["data:/data"] } }
        secrets: { restic: { content: {{password}} } }
        volumes:
          data:
            name: "{{Template}}"
            {{(policy is null ? "" : $"x-swarmnet-backup: {{ {policy} }}")}}
        """;

    private static string Manifests(string annotations) => Secret("restic", "key: password") + $$"""
        ---
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: { name: files, annotations: { {{annotations}} } }
        spec: { accessModes: [ReadWriteOnce] }
        ---
        apiVersion: apps/v1
        kind: StatefulSet
        metadata: { name: db }
        spec:
          selector: { matchLabels: { app: db } }
          template:
            metadata: { labels: { app: db } }
            spec:
              volumes: [{ name: files, persistentVolumeClaim: { claimName: files } }]
              containers:
                - name: db
                  image: registry.test/db:1
                  volumeMounts: [{ name: data, mountPath: /data }, { name: files, mountPath: /files }]
          volumeClaimTemplates:
            - metadata: { name: data, annotations: { {{annotations}} } }
              spec: { accessModes: [ReadWriteOnce] }
        """;

    private async Task<string> WarningsAsync(string line, string input = "")
    {
        var outcome = await _cluster.RunAsync(line, input);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }
}
