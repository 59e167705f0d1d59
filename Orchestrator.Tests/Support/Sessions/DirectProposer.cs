using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Support.Sessions;

/// <summary>Applies commands directly, without Raft. Tests can pause it or inject competing writes.</summary>
internal sealed class DirectProposer(StateStore store) : IProposer
{
    private readonly Lock gate = new();
    private ulong index;
    private int proposals;
    private Change[] competing = [];
    private TaskCompletionSource open = Opened();

    /// <summary>The number of proposed commands, including paused ones.</summary>
    public int Proposals => Volatile.Read(ref proposals);

    public int MaxBytes { get; set; } = int.MaxValue;

    /// <summary>The log format in which the test applies its own changes.</summary>
    public int Format { get; init; } = Transaction.CurrentFormat;

    /// <summary>Pauses commands until they are released.</summary>
    public void Hold() => Volatile.Write(ref open, new(TaskCreationOptions.RunContinuationsAsynchronously));

    public void Release() => Volatile.Read(ref open).TrySetResult();

    /// <summary>Applies these changes just before the next command, like a concurrent writer.</summary>
    public void BeOvertakenBy(params Change[] changes) => competing = changes;

    public async ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        Interlocked.Increment(ref proposals);
        if (command.Length > MaxBytes)
            throw new ProposalException(ProposalFailure.TooLarge, $"{command.Length} bytes");
        await Volatile.Read(ref open).Task.WaitAsync(ct);
        lock (gate)
        {
            var first = competing;
            competing = [];
            if (first.Length > 0)
                store.Apply(++index, RecordSerializer.Serialize(Transaction.Of(first)));
            return store.Apply(++index, command);
        }
    }

    /// <summary>Runs as the read barrier.</summary>
    public Func<CancellationToken, Task> Barrier { get; set; } = _ => Task.CompletedTask;

    public ValueTask ReadBarrierAsync(CancellationToken ct) => new(Barrier(ct));

    public void Apply(params ReadOnlySpan<Change> changes) => Apply(Transaction.Of(changes) with { Format = Format });

    public void Apply(Transaction transaction)
    {
        lock (gate)
        {
            var applied = store.Apply(++index, RecordSerializer.Serialize(transaction));
            Assert.That(applied.Rejection, Is.Null);
        }
    }

    private static TaskCompletionSource Opened()
    {
        var opened = new TaskCompletionSource();
        opened.SetResult();
        return opened;
    }
}
