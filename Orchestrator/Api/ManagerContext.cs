using Orchestrator.Api.Logs;
using Orchestrator.Api.Tasks;
using Orchestrator.Primitives;
using Orchestrator.Store;

namespace Orchestrator.Api;

/// <summary>What only an active manager has.</summary>
public sealed record ManagerContext(
    StateStore Store, IProposer Proposer, IManagerGroup Group, ITaskLogs Logs, TimeProvider Time, IdSource Ids)
{
    public required ITaskStats Stats { get; init; }

    public required INodeStreams Streams { get; init; }
}
