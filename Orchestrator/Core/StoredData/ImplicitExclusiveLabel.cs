using Orchestrator.Core.Model;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.StoredData;

/// <summary>Clients before 0.4 added the exclusive label to every StatefulSet without a PersistentVolumeClaim, which
/// becomes a volume with no driver. Their specs are recognized by the missing <see cref="ServiceOptions.Reschedule"/>
/// option, which later clients always set on such a StatefulSet. Pure.</summary>
internal static class ImplicitExclusiveLabel
{
    public static bool AppliesTo(ServiceSpec spec) =>
        ExclusiveServices.IsStatefulSet(spec) && !ServiceOptions.Reschedule.IsSet(spec)
        && !spec.Template.AllMounts().Any(
            mount => mount is { Type: MountType.Volume, Volume: null or { Driver: null } });
}
