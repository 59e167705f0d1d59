using Orchestrator.Core.Primitives;

namespace Orchestrator.Raft;

/// <summary>
/// Proposes as the leader of one term, so that a former leader's decisions have no effect. A command that reaches the
/// log in another term is rejected on apply, as <see cref="RefusalKind.Stale"/> with the subject <c>leadership</c>.
/// </summary>
public sealed class FencedProposer(RaftNode node, Leadership leadership) : IProposer
{
    public const string Subject = "leadership";

    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct) =>
        node.ProposeAsync(command, leadership.Term, ct);

    public ValueTask ReadBarrierAsync(CancellationToken ct) => node.ReadBarrierAsync(ct);
}
