using Orchestrator.Control.Images;
using Orchestrator.Control.Services;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;
using Orchestrator.Core.Upgrades;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Leader.Volumes;

namespace Orchestrator.Manager.Api.Volumes;

/// <summary>Keeps an image from serving the files of another one. Docker copies an image's files only into an empty
/// volume, and no fact shows whether the user needs the new files or those that the tasks have written.</summary>
internal static class KeptImageFiles
{
    /// <summary>The node may have to pull the image.</summary>
    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(20);

    /// <inheritdoc cref="RequireNoneAsync(ManagerContext, Service, CancellationToken)"/>
    public static async Task RequireNoneAsync(
        ManagerContext manager, ServiceVersion target, Func<StateSnapshot, Service, Service> next, CancellationToken ct)
    {
        var (state, old) = (manager.State, Lookups.Service(manager.State, target.Name));
        if (FeatureIndex.ImageVolumesOf(state, old.Spec).Any())
            await RequireNoneAsync(manager, next(state, old), ct);
    }

    /// <param name="next">about to be created or stored</param>
    /// <exception cref="ApiException">a kept volume would hide files of an image of the service</exception>
    public static async Task RequireNoneAsync(ManagerContext manager, Service next, CancellationToken ct)
    {
        var (state, spec) = (manager.State, next.Spec);
        var stored = state.ServiceNamed(spec.Name)?.Spec;
        if (state.Volumes.IsEmpty || (stored is not null && stored.Template.ForceUpdate == spec.Template.ForceUpdate
            && TemplateIdentity.AreSameVersion(stored, spec)))
            return;
        var copies = DefaultsAdmission.KeptVolumesOf(state, spec)
            .Where(copy => KeptVolumes.ShouldMatchImage(spec, copy.Owner!))
            .DistinctBy(copy => (copy.NodeId, copy.Owner! with { Slot = 0 }));
        using var deadline = new Deadline(NodeTimeout, manager.Time, ct);
        var problems = await Task.WhenAll(copies.Select(copy => ProblemAsync(manager, next, copy, deadline.Token)));
        ct.ThrowIfCancellationRequested();
        if (problems.OfType<string>().FirstOrDefault() is { } problem)
            throw ApiException.Conflict(problem);
    }

    private static async Task<string?> ProblemAsync(
        ManagerContext manager, Service next, Volume copy, CancellationToken ct)
    {
        var (state, owner) = (manager.State, copy.Owner!);
        var image = KeptVolumes.ImageOf(next.Spec, owner)!;
        // A tag without a digest may have been built or loaded again.
        var hasKnownName = image == owner.Image
            || (KeptVolumes.KeeperOf(state, copy) is { } stored && image == KeptVolumes.ImageOf(stored.Spec, owner));
        // The client pushes a build after the preview, and the deployment itself is checked again.
        var isUnpushed = !manager.IsSubmission && manager.BuiltImages?.Contains(image) == true;
        if (isUnpushed || (hasKnownName && ImageName.IsImmutable(image)))
            return null;
        ImagePolicy.Admit(manager, state, next); // before the node pulls or reads the image
        var report = await QueryAsync(manager, next, copy, ct);
        if (!(report?.HasOtherFiles ?? (owner.HasImageFiles && !hasKnownName)))
            return null;
        var effect = report is null
            ? $"may hide those of the new one, which node {copy.Hostname} could not compare"
            : "would hide those of the new one";
        return $"{owner.Service} keeps {owner.Path} in volume {copy.DisplayName}, which another image has filled. Its "
            + $"files {effect}. To keep the old files and the written ones, set --storage {owner.Path}:backing=managed "
            + $"(the label {ServiceOptions.Storage.Label}). To use the new files, set backing=none instead, or mount "
            + "an unnamed volume there";
    }

    /// <returns>null if the node does not respond in time, or cannot read the images</returns>
    private static async Task<ImageFilesReport?> QueryAsync(
        ManagerContext manager, Service next, Volume copy, CancellationToken ct)
    {
        if (manager.State.Node(copy.NodeId) is not { IsReady: true } node
            || UpgradeGate.IsOlder(node.Description.DaemonVersion))
            return null;
        var container = KeptVolumes.ContainerOf(next.Spec.Template, copy.Owner!)!;
        var mayPull = DeploymentWrite.DenialOf(manager.Caller, new(Verb.Update, "service")) is null;
        var request = new ImageFilesStreamRequest
        {
            Volume = copy.EngineName, Owner = copy.Owner!, Targets = [.. container.Mounts.Select(one => one.Target)],
            Image = container.Image, ServiceId = next.Id, Namespace = next.Namespace,
            Pull = mayPull ? ServiceOptions.Pull.Of(next.Spec) : PullPolicy.Never,
            RegistryAuth = mayPull ? PullCredentials.For(manager.State, next, container.Image) : "",
        };
        return await manager.Streams.QueryAsync<ImageFilesReport>(copy.NodeId, request, ct);
    }
}
