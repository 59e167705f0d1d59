using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>The problems that a caller may see: those of its namespace, and of the cluster's objects that it can read.
/// </summary>
internal static class ProblemView
{
    private const int MaxListed = 1000;

    /// <param name="concerns">selects among the visible problems</param>
    public static IReadOnlyList<ProblemDto> Of(ManagerContext manager, Func<Problem, bool> concerns)
    {
        var (state, scope) = (manager.Store.Current, manager.State.Scope);
        return
        [
            .. ClusterProblems.Of(state, manager.Group.Status, manager.Time.GetUtcNow())
                .Where(problem => IsVisible(problem, manager.Caller, scope) && concerns(problem)).Take(MaxListed)
                .Select(problem => Write(problem, state)),
        ];
    }

    private static bool IsVisible(Problem problem, Caller caller, string? scope)
    {
        if (problem.Namespace is { } space)
            return scope is null ? caller.Has(new(Verb.Read, "diagnosis")) : space == scope;
        var isOfNodes = problem.Node is not null || problem.Kind == ProblemKind.Quorum;
        return caller.Has(new(Verb.Read, isOfNodes && problem.Kind != ProblemKind.Proxy ? "node" : "diagnosis"));
    }

    private static ProblemDto Write(Problem problem, StateSnapshot state) => new()
    {
        Id = problem.Id,
        Kind = problem.KindName,
        Severity = problem.SeverityName,
        Summary = problem.Finding.What,
        Cause = problem.Finding.Why,
        Fix = problem.Finding.Fix,
        ServiceId = problem.Service?.Key,
        NodeId = problem.Node?.Key,
        OpenedAt = state.All(StoredKinds.Problems).GetValueOrDefault(problem.Id)?.Meta.CreatedAt,
    };
}
