namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>
/// Checks incrementally that the clients' history is linearizable. The log gives the order: a write is placed where it
/// first took effect, and a read after the applied index at which it was served. That order is valid if and only if no
/// operation precedes one that ended before it began, and every read saw the writes that precede it.
/// </summary>
internal sealed class LinearizabilityChecker
{
    private readonly Dictionary<(int Client, int Sequence), Operation> _writes = [];
    private readonly List<ValueAt>[] _values = [.. Enumerable.Range(0, Register.Keys).Select(_ => new List<ValueAt> { default })];
    private ulong _latestEnd;

    public int CompletedWrites { get; private set; }

    public int CompletedReads { get; private set; }

    /// <summary>Called when a client starts an operation.</summary>
    public void Begin(Operation operation)
    {
        operation.Floor = _latestEnd;
        if (operation.Write is { } write)
            _writes.Add((write.Client, write.Sequence), operation);
    }

    /// <summary>Called for each newly committed entry.</summary>
    public void Committed(Outcome outcome)
    {
        if (!outcome.HadEffect || outcome.Command is not { } command)
            return;
        SafetyViolation.Unless(_writes.TryGetValue((command.Client, command.Sequence), out var operation)
            && operation.Write == command, "only what was asked for is done", () => $"{command}");
        SafetyViolation.Unless(operation!.Index == 0, "nothing is done twice",
            () => $"{command} at {operation.Index} and {outcome.Entry.Index}");
        SafetyViolation.Unless(outcome.Entry.Index > operation.Floor, "writes respect real time",
            () => $"{command} at {outcome.Entry.Index}, begun behind {operation.Floor}");
        operation.Index = outcome.Entry.Index;
        _values[command.Key].Add(new ValueAt(outcome.Entry.Index, outcome.Value));
    }

    /// <summary>Called when a write is acknowledged to its client.</summary>
    public void EndWrite(Operation operation)
    {
        SafetyViolation.Unless(operation.Index > 0, "nothing acknowledged is lost", () => $"{operation.Write}");
        _latestEnd = Math.Max(_latestEnd, operation.Index);
        CompletedWrites++;
    }

    /// <summary>Called when a read returns.</summary>
    /// <param name="index">The applied index of the member that served the read.</param>
    public void EndRead(Operation operation, ulong index, ulong value)
    {
        SafetyViolation.Unless(index >= operation.Floor, "reads are not stale",
            () => $"client {operation.Client} read at {index}, begun behind {operation.Floor}");
        var expected = ValueAsOf(operation.Key, index);
        SafetyViolation.Unless(value == expected, "reads see the writes before them",
            () => $"client {operation.Client} read {value:x} at {index}, expected {expected:x}");
        _latestEnd = Math.Max(_latestEnd, index);
        CompletedReads++;
    }

    private ulong ValueAsOf(int key, ulong index)
    {
        var values = _values[key];
        var at = values.Count - 1;
        while (values[at].Index > index)
            at--;
        return values[at].Value;
    }

    private readonly record struct ValueAt(ulong Index, ulong Value);
}

/// <summary>A client operation, from its first attempt to its response.</summary>
/// <param name="Write">Null for a read.</param>
internal sealed record Operation(int Client, int Key, Command? Write)
{
    /// <summary>The highest log index of all operations that had ended when this one began.</summary>
    public ulong Floor { get; set; }

    /// <summary>The log index at which a write took effect; 0 until then.</summary>
    public ulong Index { get; set; }
}
