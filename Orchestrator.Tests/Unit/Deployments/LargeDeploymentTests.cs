using System.Text.Json.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>Deployments and rollbacks that exceed one log entry.</summary>
public sealed class LargeDeploymentTests
{
    private const int Count = 10;

    private ApiHost _host = null!;
    private LimitedLog _log = null!;

    private IEnumerable<StackRevision> Revisions => _host.State.All(StoredKinds.StackRevisions).Values;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _log = new LimitedLog(_host);
        _host.Context.Manager = _host.Context.Manager! with { Proposer = new FormatGuard(_host.Store, _log) };
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task All_files_appear_with_one_log_entry_and_with_their_events()
    {
        await UpgradeAsync();
        var response = await DeployAsync("Configs", Config);
        Assert.That(response.Status, Is.EqualTo(200), response.Body);
        Assert.That(_host.State.Configs.Values.Select(config => (config.Meta.Version, config.Data.Length)),
            Is.EqualTo(Enumerable.Repeat((_host.State.Index, 1_000_000), Count)));
        Assert.That(_host.State.Events.ToSerialized().Events.Count(one => one.Type == "config"), Is.EqualTo(Count));
        Assert.That(_host.State.All(StoredKinds.TransactionParts), Is.Empty);
    }

    [Test]
    public async Task A_revision_that_exceeds_one_entry_is_stored_and_can_be_restored()
    {
        await UpgradeAsync();
        Assert.That((await DeployAsync("Services", i => Service(i, 'a'))).Status, Is.EqualTo(200));
        Assert.That(RecordSerializer.Serialize(Revisions.Single()), Has.Length.GreaterThan(IProposer.MaxCommandBytes));
        Assert.That((await DeployAsync("Services", i => Service(i, 'b'))).Status, Is.EqualTo(200));
        Assert.That(Variants(), Is.EqualTo("bbbbbbbbbb"));

        var response = await _host.PostAsync("/swarmnet/v1/stacks/shop/rollback?to=1", "");
        Assert.That(response.Status, Is.EqualTo(200), response.Body);
        Assert.That(Variants(), Is.EqualTo("aaaaaaaaaa"));
        Assert.That(Revisions.Last().RollbackTo, Is.EqualTo(1));
        Assert.That(_host.State.All(StoredKinds.TransactionParts), Is.Empty);

        string Variants() =>
            string.Concat(_host.State.Services.Values.Select(service => service.Spec.Template.Container.Env[0][^1]));
    }

    [Test]
    public async Task A_deployment_that_is_interrupted_between_its_parts_changes_nothing()
    {
        await UpgradeAsync();
        _log.EntriesLeft = 3;
        Assert.That((await DeployAsync("Configs", Config)).Status, Is.EqualTo(503));
        Assert.That(_host.State.All(StoredKinds.TransactionParts), Has.Count.EqualTo(3));
        Assert.That(_host.State.Configs, Is.Empty);
        Assert.That(Revisions, Is.Empty);
    }

    private static JsonObject Config(int number) => Desired($"shop_c{number}", new()
    {
        ["Data"] = Convert.ToBase64String(new byte[1_000_000]),
    });

    private static JsonObject Service(int number, char variant) =>
        Desired($"shop_s{number}", new()
        {
            ["TaskTemplate"] = new JsonObject
            {
                ["ContainerSpec"] = new JsonObject
                {
                    ["Image"] = "app:1",
                    ["Env"] = new JsonArray(
                        [.. Enumerable.Range(0, 9).Select(i => (JsonNode)$"V{i}={new string(variant, 100_000)}")]),
                },
            },
        });

    private static JsonObject Desired(string name, JsonObject body)
    {
        body["Name"] = name;
        body["Labels"] = new JsonObject { ["com.docker.stack.namespace"] = "shop" };
        return new() { ["Name"] = name, ["Spec"] = body };
    }

    private async Task UpgradeAsync() =>
        await _host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);

    private Task<Answer> DeployAsync(string list, Func<int, JsonObject> item) => _host.PostAsync(
        "/swarmnet/v1/stacks/shop/deploy",
        new JsonObject
        {
            ["ResolveImages"] = "never",
            ["Namespaces"] = new JsonArray(new JsonObject { [list] = new JsonArray([.. Enumerable.Range(0, Count).Select(item)]) }),
        }.ToJsonString());

    /// <summary>Has the size limit of the Raft log.</summary>
    private sealed class LimitedLog(ApiHost host) : IProposer
    {
        public int EntriesLeft { get; set; } = int.MaxValue;

        public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
        {
            if (command.Length > IProposer.MaxCommandBytes)
                throw new ProposalException(ProposalFailure.TooLarge, "too large");
            return EntriesLeft-- > 0
                ? host.Proposer.ProposeAsync(command, ct)
                : throw new ProposalException(ProposalFailure.ShuttingDown, "the manager stops");
        }

        public ValueTask ReadBarrierAsync(CancellationToken ct) => ValueTask.CompletedTask;
    }
}
