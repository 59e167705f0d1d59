using Orchestrator.Control.Stacks;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Stacks;

internal static class OneShotMapper
{
    private const int MaxDigestLength = 128;

    /// <returns>null unless the service is a one-shot, or one of the <see cref="FinishedServices"/> that has ended
    /// </returns>
    public static OneShotDto? ToDto(StateSnapshot state, Service service)
    {
        var isFinished = FinishedServices.Includes(state, service) && FinishedServices.HasEnded(state, service);
        if (!isFinished && !OneShotHistory.IsKept(state, service))
            return null;
        var history = new OneShotHistory(state, service);
        return new()
        {
            State = StateOf(service, history),
            Runs =
            [
                .. history.Runs.Select(run => new OneShotRunDto
                {
                    RequestedAt = run.RequestedAt, EndedAt = run.EndedAt, Outcome = ApiEnums.Of(run.Outcome),
                    Image = history.SpecOf(run)?.Template.Container.Image, Reason = Wire.OrNull(run.Reason),
                    Revision = run.Revision, Abandoned = run.IsAbandoned,
                }),
            ],
        };
    }

    /// <returns>null if there is no verdict</returns>
    public static IReadOnlyList<OneShotVerdictDto>? ToDtos(IReadOnlyList<OneShotVerdict> verdicts) =>
        verdicts.Count == 0 ? null : [.. verdicts.Select(ToDto)];

    private static OneShotVerdictDto ToDto(OneShotVerdict verdict) => new()
    {
        Service = verdict.Service.Spec.Name, Namespace = Namespaces.FromStored(verdict.Service.Namespace),
        Reason = verdict.Reason, Routine = verdict.IsRoutine,
        Action = verdict.Action switch
        {
            OneShotAction.Run => OneShotVerdictDto.Run,
            OneShotAction.Continue => OneShotVerdictDto.Continue,
            OneShotAction.Skip => OneShotVerdictDto.Skip,
        },
    };

    public static IReadOnlyList<ProjectFiles> FromDto(IReadOnlyList<ProjectFilesDto?>? paths) =>
    [
        .. (paths ?? []).Select(dto => dto is { Source.Length: > 0, Digest: null or { Length: <= MaxDigestLength } }
            ? new ProjectFiles(dto.Source, dto.Name ?? dto.Source, dto.Digest ?? "")
            {
                ChangedAt = dto.ChangedAt, Problem = dto.Problem ?? "",
            }
            : throw ApiException.Bad(
                $"ProjectFiles: each needs a Source, and a Digest of at most {MaxDigestLength} characters")),
    ];

    private static string StateOf(Service service, OneShotHistory history) => history.Runs switch
    {
        [.., { Outcome: JobOutcome.Active } run] => history.HasStarted(run) ? "running" : "waiting",
        [.., { Outcome: JobOutcome.Complete, IsAbandoned: false }] => "completed",
        [.., var last] when !service.IsHeld => last.Outcome == JobOutcome.Complete ? "completed" : OneShotDto.Failed,
        _ => OneShotDto.Skipped,
    };
}
