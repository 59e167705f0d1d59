using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>
/// Finds the log entry of each command. A client may never learn the result of its proposal, so each proposal also
/// creates a config that identifies it.
/// </summary>
internal sealed class CommandLog
{
    private readonly Dictionary<string, Entry> _proposed = [];

    /// <param name="command">called for each proposal</param>
    public ManagerContext Marking(ManagerContext manager, Func<Command> command) =>
        manager with { Proposer = new Proposer(this, manager, command) };

    /// <returns>null if no command has made the change</returns>
    public Entry? Between(StateSnapshot before, StateSnapshot after) =>
        new ViewChanges(before, after).Configs.Written.Select(config => _proposed[config.Name]).SingleOrDefault();

    /// <param name="DecidedAt">the index of the state that the manager has read</param>
    public sealed record Entry(Command Command, ulong DecidedAt);

    private sealed class Proposer(CommandLog log, ManagerContext manager, Func<Command> command) : IProposer
    {
        public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> bytes, CancellationToken ct)
        {
            var name = $"command{log._proposed.Count}";
            log._proposed.Add(name, new(command(), manager.State.Index));
            var transaction = RecordSerializer.Deserialize<Transaction>(bytes);
            var changes = transaction.Changes.Add(Change.Create(new Config { Id = new(name), Name = name }));
            return manager.Proposer.ProposeAsync(RecordSerializer.Serialize(transaction with { Changes = changes }), ct);
        }

        public ValueTask ReadBarrierAsync(CancellationToken ct) => manager.Proposer.ReadBarrierAsync(ct);
    }
}
