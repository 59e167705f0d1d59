using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Support.Upgrades;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Volumes;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>A policy stores the name of its dump preset. Each cluster starts with the previous release's format.
/// </summary>
internal sealed class StoredPresetTests
{
    private const string Path = "/swarmnet/v1/volume-backups/data";
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";

    private static readonly DumpPreset Postgres = DumpPreset.Find("postgres")!;
    private static readonly string[] Released = ["postgres", "mariadb", "mongodb"];

    private ManifestCluster _cluster = null!;

    private BackupPolicy Policy => _cluster.State.All(StoredKinds.BackupPolicies).Values.Single();

    [SetUp]
    public async Task StartAsync()
    {
        _cluster = await ManifestCluster.StartAsync();
        await _cluster.OkAsync("secret create key -", "password");
    }

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [Test]
    public async Task The_commands_of_version_0_6_get_their_name([ValueSource(nameof(Released))] string name)
    {
        var old = ReleasedDumps.Of(name);
        await SetAsync(200, old);
        await ForgetNameAsync();
        Assert.That(NewRun().Command, Is.EqualTo(DumpPreset.Find(name)!.Command));

        await UpgradeAsync();
        Assert.That(Policy.Settings.Preset, Is.EqualTo(name));

        await SetAsync(200, old);
        Assert.That(Policy.Settings.Preset, Is.EqualTo(name));
        var shown = (await _cluster.Host.GetAsync(Path)).Json;
        Assert.That((string?)shown["Dump"], Is.EqualTo(name));
        Assert.That(JsonNode.DeepEquals(shown["Command"], old["Command"]), "the older client would see a change");
    }

    [Test]
    public async Task A_corrected_preset_reaches_backups_and_restores()
    {
        await SetAsync(200, Json("""{"Dump":"postgres"}"""));
        await _cluster.Host.ApplyAsync(Change.Update(
            Policy with { Settings = Policy.Settings with { Command = ["faulty"], RestoreCommand = ["faulty"] } }));

        var backup = NewRun();
        Assert.That(backup.Preset, Is.EqualTo("postgres"));
        Assert.That(backup.Command, Is.EqualTo(Postgres.Command));
        Assert.That(backup.RestoreCommand, Is.EqualTo(Postgres.RestoreCommand));
        var restore = new RestorePlanner(_cluster.State, "", "data", new(false, false, false, null, _ => null!))
            .WithPolicyCommand(BackupScheduler.NewRun(Policy, "data", "run", default) with { Source = "data" }, null);
        Assert.That(restore.Settings.Command, Is.EqualTo(Postgres.RestoreCommand));
    }

    [Test]
    public async Task A_preset_stays_until_a_command_replaces_it()
    {
        await SetAsync(200, ReleasedDumps.Of("postgres"));
        await _cluster.OkAsync("volume backup --keep-last 3 data");
        Assert.That(Policy.Settings.Preset, Is.EqualTo("postgres"));

        await _cluster.OkAsync("volume backup --command own data");
        Assert.That(Policy.Settings.Preset, Is.Empty);
        Assert.That(NewRun().Command, Is.EqualTo(["own"]));
        Assert.That(NewRun().RestoreCommand, Is.EqualTo(Postgres.RestoreCommand));

        await _cluster.OkAsync("volume backup --dump mongodb data");
        Assert.That(Policy.Settings.Preset, Is.EqualTo("mongodb"));
        await _cluster.OkAsync("volume backup --consistency stop data");
        Assert.That((Policy.Settings.Preset, NewRun().Command.Length), Is.EqualTo(("", 0)));
    }

    [TestCase("""{"KeepLast":2}""", "postgres")]
    [TestCase("""{"Dump":"mongodb"}""", "mongodb")]
    [TestCase("""{"Command":["own"]}""", "")]
    [TestCase("""{"Consistency":"stop","Command":null,"RestoreCommand":null}""", "")]
    public async Task A_program_edits_the_policy_that_it_has_read(string edit, string preset)
    {
        await SetAsync(200, ReleasedDumps.Of("postgres"));
        var policy = (await _cluster.Host.GetAsync(Path)).Json.AsObject();
        foreach (var (key, value) in Json(edit))
            policy[key] = value?.DeepClone();
        await SetAsync(200, policy);
        Assert.That(Policy.Settings.Preset, Is.EqualTo(preset));
    }

    [TestCase("""{"Dump":"oracle"}""", "expected one of postgres")]
    [TestCase("""{"Dump":"postgres","Command":["own"]}""", "Dump replaces Command")]
    [TestCase("""{"Dump":"postgres","Consistency":"stop"}""", "require each other")]
    public async Task An_invalid_preset_is_refused(string fields, string error) =>
        Assert.That((await SetAsync(400, Json(fields))).Message, Does.Contain(error));

    [Test]
    public async Task A_revision_of_version_0_6_has_the_same_preset()
    {
        var old = ReleasedDumps.Of("postgres");
        var commands = $"command: {Escaped(old["Command"])}, restore-command: {Escaped(old["RestoreCommand"])}";
        await DeployAsync(commands);
        await ForgetNameAsync();
        await UpgradeAsync();
        await _cluster.OkAsync("stack diff --resolve-image never -c - shop", Compose("dump: postgres"));

        await DeployAsync("dump: mongodb");
        Assert.That(await _cluster.OkAsync("stack history shop"), Does.Not.Contain("external"));
        await _cluster.OkAsync("stack rollback -d shop");
        await _cluster.Host.CompleteDeploymentsAsync();
        Assert.That(Policy.Settings.Preset, Is.EqualTo("postgres"));
        Assert.That(NewRun().RestoreCommand, Is.EqualTo(Postgres.RestoreCommand));

        static string Escaped(JsonNode? words) =>
            JsonSerializer.Serialize(words).Replace("$", "$$", StringComparison.Ordinal);
    }

    private static JsonObject Json(string text) => JsonNode.Parse(text)!.AsObject();

    private static string Compose(string policy) => $$"""
        services: { db: { image: app, network_mode: host, volumes: ["data:/data"] } }
        secrets: { restic: { content: password } }
        volumes:
          data:
            x-swarmnet-backup: { repository: /backups, password-secret: restic, {{policy}} }
        """;

    private BackupSettings NewRun() => BackupScheduler.NewRun(Policy, "data", "run", default).Settings;

    private async Task DeployAsync(string policy)
    {
        await _cluster.OkAsync(Deploy, Compose(policy));
        await _cluster.Host.CompleteDeploymentsAsync();
    }

    private async Task<Answer> SetAsync(int status, JsonObject fields)
    {
        fields["Repository"] = Json("""{"Location":"/backups","PasswordSecret":"key"}""");
        return Expect(status, await _cluster.Host.PostAsync(Path, fields.ToJsonString()));
    }

    /// <summary>Version 0.6 stored only the commands.</summary>
    private async Task ForgetNameAsync() => await _cluster.Host.ApplyAsync(
    [
        Change.Update(Policy with { Settings = Policy.Settings with { Preset = "" } }),
        .. _cluster.State.All(StoredKinds.StackRevisions).Values.Select(revision => Change.Update(revision with
        {
            BackupPolicies = [.. revision.BackupPolicies.Select(one => one with { Settings = one.Settings with { Preset = "" } })],
        })),
    ]);

    private async Task UpgradeAsync() =>
        await _cluster.Host.ApplyAsync([.. OlderState.MigrationFrom(OlderState.OfVersion06, _cluster.State, default).Changes]);
}
