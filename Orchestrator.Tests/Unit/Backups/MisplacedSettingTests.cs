using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>A setting that nothing reads is refused: its author relies on backups that would never run.</summary>
internal sealed class MisplacedSettingTests
{
    private const string Policy = "{ repository: /backups, password-secret: restic }";

    [TestCase($"data: {{ x-swarmnet-bakup: {Policy} }}", "Did you mean x-swarmnet-backup")]
    [TestCase($"data: {{}}, other: {{ external: true, x-swarmnet-backups: {Policy} }}", "Did you mean x-swarmnet-backup")]
    [TestCase("data: { x-swarmnet-autoscale: { max: 2 } }", "x-swarmnet-autoscale: unknown key")]
    [TestCase("data: { labels: [swarmnet.backup.schedule=@daily] }", "write the policy in x-swarmnet-backup")]
    public async Task In_a_Compose_file(string volumes, string advice) =>
        Assert.That(await ErrorsAsync(Compose(volumes), isRefused: true), Does.Contain(advice));

    [Test]
    public async Task The_policy_of_an_unused_volume_causes_a_warning() => Assert.That(
        await ErrorsAsync(Compose($"data: {{}}, other: {{ x-swarmnet-backup: {Policy} }}"), isRefused: false),
        Does.Contain("no service mounts this volume"));

    [TestCase($"data: {{ x-own: 1, x-swarmnet-backup: {Policy} }}")]
    [TestCase($"data: {{}}, other: {{ external: true, x-swarmnet-backup: {Policy} }}")]
    public async Task Settings_that_apply_and_foreign_extensions_cause_no_warning(string volumes) =>
        Assert.That(await ErrorsAsync(Compose(volumes), isRefused: false), Does.Not.Contain("no effect"));

    [TestCase("x-swarmnet-backup:", "{}", true)]
    [TestCase("x-swarmnet-bakup: &policy", "{}", true)]
    [TestCase("x-swarmnet-backup: &policy", "{ x-swarmnet-backup: *policy }", false)]
    [TestCase("x-swarmnet-backup: &policy", "{ x-swarmnet-backup: { <<: *policy, repository: /other } }", false)]
    [TestCase("x-own:", "{}", false)]
    public async Task At_the_top_level_unless_an_alias_uses_it(string key, string volume, bool isRefused) => Assert.That(
        await ErrorsAsync($"{key} {Policy}\n{Compose($"data: {volume}")}", isRefused),
        isRefused ? Does.Contain("unknown key at the top level") : Does.Not.Contain("no effect"));

    [TestCase("PersistentVolumeClaim", "labels", "swarmnet.backup.schedule", "of a claim")]
    [TestCase("PersistentVolumeClaim", "annotations", "swarmnet.bakup.schedule", "of a claim")]
    [TestCase("Service", "labels", "swarmnet.domain.basic-auth", "of the workload")]
    [TestCase("Service", "annotations", "swarmnet.primary.http", "of the workload")]
    [TestCase("Service", "annotations", "swarmnet.backup.schedule", "of a claim")]
    public async Task In_a_manifest(string kind, string field, string key, string advice)
    {
        var spec = kind == "Service" ? "type: ExternalName, externalName: db.test" : "accessModes: [ReadWriteOnce]";
        var errors = await ErrorsAsync($$"""
            apiVersion: v1
            kind: {{kind}}
            metadata: { name: db, {{field}}: { {{key}}: x } }
            spec: { {{spec}} }
            """, isRefused: true, "apply -f -");
        Assert.That(errors, Does.Match($"{key}.*has no effect.*{advice}"));
    }

    [Test]
    public async Task An_annotation_of_all_objects_applies_to_the_workloads()
    {
        var manifests = (ManifestCluster.Deployment("web") + ManifestCluster.ServiceFor("web"))
            .Replace("metadata: { ", "metadata: { annotations: { swarmnet.priority: '5' }, ", StringComparison.Ordinal);
        Assert.That(await ErrorsAsync(manifests, isRefused: false, "apply -f -"), Does.Not.Contain("no effect"));
    }

    private static string Compose(string volumes) => $$"""
        x-swarmnet-defaults: {}
        services: { db: { image: app, network_mode: host, volumes: ["data:/data"] } }
        secrets: { restic: { content: password } }
        volumes: { {{volumes}} }
        """;

    private static async Task<string> ErrorsAsync(
        string file, bool isRefused, string command = "stack deploy -d --resolve-image never -c - shop")
    {
        await using var cluster = await ManifestCluster.StartAsync();
        var outcome = await cluster.RunAsync(command, file);
        Assert.That(outcome.ExitCode, isRefused ? Is.Not.Zero : Is.Zero, outcome.Error);
        return outcome.Error;
    }
}
