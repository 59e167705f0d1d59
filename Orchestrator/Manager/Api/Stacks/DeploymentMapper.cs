using Orchestrator.Control;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Describes a stack deployment's progress, and the images that the next deployment reuses. Pure.</summary>
/// <remarks>Every state snapshot here is scoped to the stack's namespace.</remarks>
internal static class DeploymentMapper
{
    /// <param name="revision">must have a deployment</param>
    public static DeploymentStatusDto ToDto(ReconcileContext context, StackRevision revision)
    {
        var deployment = revision.Deployment!;
        return deployment.State switch
        {
            DeploymentState.Running => OfRunning(DeploymentProgress.Of(context, revision)),
            DeploymentState.Pruning => new() { State = DeploymentStatusDto.Running, Message = "pruning" },
            DeploymentState.Succeeded =>
                new() { State = DeploymentStatusDto.Succeeded, Warnings = deployment.Warnings },
            DeploymentState.Failed => new()
            {
                State = DeploymentStatusDto.Failed, Message = deployment.Message, Hint = Wire.OrNull(deployment.Hint),
                CanRollBack = new StackRevisions(context.State, revision.Stack).DefaultRollbackTarget is not null,
            },
            DeploymentState.Superseded => new()
            {
                State = DeploymentStatusDto.Superseded, Successor = deployment.Successor,
                Message = DescribeSuccessor(context.State, revision.Stack, deployment.Successor!.Value),
            },
        };
    }

    public static RolloutDto RolloutOf(StateSnapshot state, Service service, DateTimeOffset now, NodeReports reports)
    {
        // No generated ID is kept.
        var status = ServiceVerdict.Of(new(state, now, IdSource.Secure) { Reports = reports }, service);
        return new()
        {
            State = status.Stage switch
            {
                RolloutStage.Ready => RolloutDto.Ready,
                RolloutStage.AwaitsPromotion => RolloutDto.AwaitsPromotion,
                RolloutStage.Pending or RolloutStage.Replaced => RolloutDto.Pending,
                RolloutStage.Failed => RolloutDto.Failed,
            },
            Code = CodeOf(status.Detail),
            Message = Wire.OrNull(status.Reason),
        };
    }

    /// <summary>The images of the last successful revision, followed by those of services that were added since. If the
    /// newest revision failed after a successful one, the latter are omitted: its images must not be reused.</summary>
    public static List<(RecordedService Service, DeployedImageDto Image)> ImagesOf(StateSnapshot state, string stack)
    {
        var history = new StackRevisions(state, stack);
        var lastSucceeded = history.LastSucceeded;
        var hasFailedSince = lastSucceeded is not null && history.HasFailed(history.Newest!);
        // Snapshot writes nothing: it returns a revision that is filled with the stack's current objects.
        var deployed = hasFailedSince ? [] : history.Snapshot(new() { Stack = stack }).Services;
        var built = history.All.SelectMany(revision => revision.BuiltImages).ToHashSet(StringComparer.Ordinal);
        return
        [
            .. from service in (lastSucceeded?.Services ?? []).UnionBy(deployed, item => item.Spec.Name)
               let image = DeployedImages.Of(service)
               let currentImage = state.ServiceNamed(service.Spec.Name)?.Spec.Template.Container.Image
               let hasDrifted = currentImage is not null && currentImage != image
               select (service, new DeployedImageDto
               {
                   Service = service.Spec.Name,
                   Name = service.Spec.Labels.GetValueOrDefault(StackLabels.Image, ""),
                   Image = image,
                   Platforms = ServiceSpecMapper.ToDto(service.Spec).TaskTemplate?.Placement?.Platforms,
                   Built = built.Contains(image) || PrivateImages.OwnerOf(image) is not null,
                   Revision = hasDrifted ? lastSucceeded?.Number : null, // names the source of a differing image
               }),
        ];
    }

    /// <summary>Never reports a final state. Only the leader ends a deployment, so that all clients agree.</summary>
    private static DeploymentStatusDto OfRunning(RolloutStatus status) => new()
    {
        State = status.Stage == RolloutStage.AwaitsPromotion ? DeploymentStatusDto.Paused : DeploymentStatusDto.Running,
        Code = CodeOf(status.Detail),
        Message = Wire.OrNull(status.Reason),
    };

    private static string? CodeOf(RolloutDetail detail) => detail switch
    {
        RolloutDetail.None => null,
        RolloutDetail.Verifying => RolloutDto.Verifying,
        RolloutDetail.Monitoring => RolloutDto.Monitoring,
        RolloutDetail.Scaling => RolloutDto.Scaling,
        RolloutDetail.Paused => RolloutDto.Paused,
        RolloutDetail.CrashLoop => RolloutDto.CrashLoop,
    };

    private static string DescribeSuccessor(StateSnapshot state, string stack, ulong number)
    {
        var successor = new StackRevisions(state, stack).All.FirstOrDefault(item => item.Number == number);
        var kind = successor switch
        {
            { IsExternal: true } => "a change by another command",
            { RollbackTo: not null } => "a rollback",
            _ => "a newer deployment",
        };
        return $"revision {number}, {kind}{(successor is { Author: [_, ..] author } ? $" ({author})" : "")}";
    }
}
