using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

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
            Mounts = [.. request.MountedVolumes.Select(name => CurrentCopies.On(state, node.Id, name))],
        };
    }
}
