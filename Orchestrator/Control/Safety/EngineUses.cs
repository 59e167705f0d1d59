using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Images;
using Orchestrator.Core.Options;

namespace Orchestrator.Control.Safety;

/// <summary>Responds to an <see cref="EngineUseRequest"/>, on a manager's own socket and for workers. Pure.</summary>
internal static class EngineUses
{
    /// <param name="state">of all namespaces, which share the engine</param>
    public static EngineUse Of(StateSnapshot state, Node node, EngineUseRequest request)
    {
        var inUse = new InUse(state);
        var needs = request.IsForced ? inUse.VolumesUnlessScaledToZero : inUse.Volumes;
        return new EngineUse
        {
            KeptVolumes = StringMap.Empty.SetItems(
                from name in request.RemovedVolumes
                let refusal = needs.RefusalFor(node, name)
                where refusal is not null
                select KeyValuePair.Create(name, refusal)),
            Images = request.RemovesImages ? [.. inUse.Images()] : [],
            IdleImages = request.RemovesImages ? [.. IdleImages(state)] : [],
            Mounts = [.. request.MountedVolumes.Select(name => CurrentCopies.On(state, node.Id, name))],
        };
    }

    /// <summary>Without the images that another service keeps running, under any name.</summary>
    private static IEnumerable<string> IdleImages(StateSnapshot state)
    {
        var uses = FeatureIndex.WithPushedImage(state).Select(revision => revision.ServiceId).Distinct()
            .Select(state.Service).OfType<Service>()
            .SelectMany(service => service.Spec.Template.AllImages(), (service, image) => (service, image))
            .Where(use => PushedReference.IsPushed(use.image));
        return uses.GroupBy(use => use.image.Split('@')[^1], StringComparer.Ordinal)
            .Where(same => same.All(use => use.service.Spec.Mode.IsJob || IsIdle(use.service)))
            .SelectMany(same => same.Where(use => IsIdle(use.service)).Select(use => use.image)).Distinct();

        bool IsIdle(Service service) => service.Spec.Mode.IsJob
            ? ServiceOptions.Schedule.Of(service.Spec).Length > 0
            : state.PolicyOf(service)?.Clamp(0) == 0 || InUse.IsScaledToZero(state, service);
    }
}
