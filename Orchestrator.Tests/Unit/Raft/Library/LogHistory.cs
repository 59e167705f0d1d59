using System.Collections.Concurrent;

namespace Orchestrator.Tests.Unit.Raft.Library;

/// <summary>Checks that the clients' operations on the replicated log are linearizable. The log gives their order: a
/// write is at its index, and a read after the last command that it saw. Thread-safe.</summary>
internal sealed class LogHistory
{
    private readonly ConcurrentDictionary<ulong, string> _seen = [];
    private readonly ConcurrentDictionary<ulong, int> _reads = [];
    private readonly ConcurrentQueue<string> _violations = [];
    private readonly Lock _lock = new();
    private ulong _floor;
    private int _writes;

    /// <summary>The highest index of the operations that have ended. A new operation must come after it.</summary>
    public ulong Floor => Volatile.Read(ref _floor);

    public int Writes => Volatile.Read(ref _writes);

    public int Reads => _reads.Count;

    public IEnumerable<string> Violations => _violations;

    public void Wrote(string command, ulong index, ulong floor)
    {
        Require(index > floor, $"'{command}' is at {index}, but began after {floor} had ended");
        Saw(index, command);
        Interlocked.Increment(ref _writes);
        End(index);
    }

    public void Read(IReadOnlyDictionary<ulong, string> log, ulong floor)
    {
        var last = log.Keys.LastOrDefault();
        Require(last >= floor, $"a read saw the log up to {last}, but began after {floor} had ended");
        Require(_reads.GetOrAdd(last, log.Count) == log.Count, $"two reads saw other commands up to {last}");
        if (last > 0)
            Saw(last, log[last]);
        End(last);
    }

    public void Applied(IReadOnlyDictionary<ulong, string> log)
    {
        foreach (var (index, command) in log)
            Saw(index, command);
    }

    public void CheckFinal(IReadOnlyDictionary<ulong, string> log)
    {
        foreach (var (index, command) in _seen)
            Require(log.GetValueOrDefault(index) == command, $"'{command}' at {index} is lost");
        var indexes = log.Keys.ToList();
        foreach (var (last, count) in _reads)
            Require(indexes.BinarySearch(last) + 1 == count || last == 0, $"a read up to {last} missed commands");
        Require(log.Values.Distinct().Count() == log.Count, "a command was applied twice");
    }

    public void Require(bool holds, string violation)
    {
        if (!holds)
            _violations.Enqueue(violation);
    }

    private void Saw(ulong index, string command)
    {
        var first = _seen.GetOrAdd(index, command);
        if (first != command)
            _violations.Enqueue($"both '{first}' and '{command}' are at {index}");
    }

    private void End(ulong index)
    {
        lock (_lock)
            Volatile.Write(ref _floor, Math.Max(_floor, index));
    }
}
