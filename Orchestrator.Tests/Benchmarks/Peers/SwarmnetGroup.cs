using System.Text.Json.Nodes;
using Orchestrator.Tests.Integration.Chaos;

namespace Orchestrator.Tests.Benchmarks.Peers;

/// <summary>The product's own managers in the same rounds: a key is a service without tasks.</summary>
internal sealed class SwarmnetGroup : IPeerGroup
{
    private readonly ChaosGroup _group;

    private SwarmnetGroup(ChaosGroup group)
    {
        _group = group;
        Apis = [.. group.Apis];
    }

    public ImmutableArray<ApiSocket> Apis { get; }

    public string ReadUrl => "/services";

    public static async Task<SwarmnetGroup> StartAsync(int snapshotEntries) =>
        new(await ChaosGroup.StartAsync(default, snapshotEntries));

    public (string Url, JsonNode Body) Write(string key) =>
        ("/services/create", ServiceSpecs.Service(key, 0, "sleep", "1"));

    public IEnumerable<string> KeysIn(JsonNode state) =>
        state.AsArray().Select(service => (string)service!["Spec"]!["Name"]!);

    public int Pid(int member) => _group.Managers[member].Pid;

    public async Task<int> LeaderAsync(int? but = null)
    {
        var leader = await _group.LeaderAsync(but is { } member ? _group.Managers[member] : null);
        return _group.Managers.ToList().IndexOf(leader);
    }

    public Task Kill9Async() => _group.Kill9Async();

    public Task StartAgainAsync() => _group.StartAgainAsync();

    public string LastWords() => _group.LastWords();

    public ValueTask DisposeAsync() => _group.DisposeAsync();
}
