using System.Text.Json.Nodes;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>Checks the invariants of a healed group after all writes have stopped.</summary>
internal static class Verdict
{
    /// <summary>Runs all checks, which kills the managers.</summary>
    /// <returns>the number of commands that appear in the log more than once</returns>
    public static async Task<int> ReachAsync(ChaosGroup group, History history)
    {
        // All acknowledged writes precede this index.
        var last = (ulong)(long)(await MarkAsync(group, history))["Version"]!["Index"]!;
        await ReadAsync(group.Managers, history);
        await group.Kill9Async();
        var members = group.Recover();
        var state = SameState(members, Math.Max(last, members.Max(member => member.SnapshotIndex)));
        CountTurns(state, history);
        return members.Max(member => member.Repeated());
    }

    /// <summary>Fails unless all members recover to the same bytes at the index, and agree on every entry.</summary>
    public static StateSnapshot SameState(IReadOnlyList<RecoveredMember> members, ulong index)
    {
        var states = members.Select(member => member.StateAt(index)).ToArray();
        Assert.That(states.SelectMany(state => state.Results.Twice), Is.Empty, "commands that took effect twice");
        Assert.That(members.Where((member, at) => !states[at].Bytes.AsSpan().SequenceEqual(states[0].Bytes)), Is.Empty,
            $"the state at index {index}, with the clients' sessions, is not the same everywhere");
        var payloads = new Dictionary<ulong, ReadOnlyMemory<byte>>();
        foreach (var entry in members.SelectMany(member => member.Entries).Where(entry => entry.Index <= index))
        {
            payloads.TryAdd(entry.Index, entry.Payload);
            Assert.That(payloads[entry.Index].Span.SequenceEqual(entry.Payload.Span), $"entry {entry.Index} is not the same");
        }
        return states[0].Store;
    }

    private static async Task<JsonNode> MarkAsync(ChaosGroup group, History history)
    {
        var api = group.Managers[0].Api;
        var id = await api.CreateAsync(ServiceSpecs.Service($"after-{history.Story}", 0, "sleep", "1"));
        return await api.ReadAsync($"/services/{id}");
    }

    /// <summary>Checks that all managers return the same state, and that it matches the clients' history.</summary>
    public static async Task ReadAsync(IReadOnlyList<DaemonProcess> managers, History history)
    {
        var client = new LoadClient("reader", [managers[0].Api], history, new Random(0));
        for (var register = 0; register < History.Registers; register++)
            Assert.That(await client.ReadAsync(register), Is.Not.Null, "a healed group answers");
        // The leader may still mark an update as completed.
        var shown = await Eventually.Get("the same services on every manager",
            () => Task.WhenAll(managers.Select(manager => manager.Api.ReadAsync("/services"))),
            lists => lists.All(services => JsonNode.DeepEquals(services, lists[0])));
        var names = shown[0].AsArray().Select(service => (string)service!["Spec"]!["Name"]!);
        Assert.That(history.Problems(names), Is.Empty, "what clients know does not fit to what there is");
    }

    /// <summary>A service's revision counts how often it was changed.</summary>
    private static void CountTurns(StateSnapshot state, History history)
    {
        foreach (var turns in history.Turns)
            Assert.That(state.ServiceNamed(turns.Name)!.Revision, Is.EqualTo(turns.Last + 1), $"revision of {turns.Name}");
    }
}
