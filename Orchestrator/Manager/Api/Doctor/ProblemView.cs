using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Problems;

namespace Orchestrator.Manager.Api.Doctor;

/// <summary>Lists the problems of a caller's namespace, and of the cluster objects that it may read.</summary>
internal static class ProblemView
{
    private const int MaxListed = 1000;

    public static IReadOnlyList<ProblemDto> Of(ManagerContext manager, Func<Problem, bool> filter)
    {
        var (state, scope) = (manager.Store.Current, manager.State.Scope);
        return
        [
            .. ClusterProblems.Of(state, manager.Group.Status, manager.Time.GetUtcNow())
                .Where(problem => IsVisible(problem, manager.Caller, scope) && filter(problem)).Take(MaxListed)
                .Select(problem => ToDto(problem, state, scope)),
        ];
    }

    private static bool IsVisible(Problem problem, Caller caller, string? scope)
    {
        if (problem.Namespace is { } ns)
            return scope is null ? caller.Has(new(Verb.Read, "diagnosis")) : ns == scope;
        var isNodeProblem = problem.Node is not null || problem.Kind == ProblemKind.Quorum;
        return caller.Has(new(Verb.Read, isNodeProblem && problem.Kind != ProblemKind.Proxy ? "node" : "diagnosis"));
    }

    private static ProblemDto ToDto(Problem problem, StateSnapshot state, string? scope) => new()
    {
        Id = problem.Id,
        Kind = problem.KindName,
        Severity = problem.SeverityName,
        Summary = problem.Finding.Summary,
        Cause = problem.Finding.Detail,
        Fix = problem.Finding.Fix,
        ServiceId = problem.Service?.Key,
        NodeId = problem.Node?.Key,
        Stack = problem.Stack,
        Volume = problem.Volume,
        CausedBy = problem.CauseId,
        Affects = scope is null || scope == (problem.Namespace ?? "") ? Wire.OrNull(problem.Affects) : null,
        OpenedAt = state.All(StoredKinds.Problems).GetValueOrDefault(problem.Id)?.Meta.CreatedAt,
    };
}
