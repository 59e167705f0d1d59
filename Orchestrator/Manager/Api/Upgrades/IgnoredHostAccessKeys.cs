using Orchestrator.Control.StoredData;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Deployments.Planning;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>Some stored services were created while the Compose keys privileged, devices and pid were ignored.
/// Redeploying one omits them while no node allows that host access, because its new tasks would be unschedulable.
/// </summary>
internal static class IgnoredHostAccessKeys
{
    /// <summary>The Compose key and service label for each kind of host access that a daemon can allow.</summary>
    private static readonly Dictionary<string, (string Key, string Label)> Settings = new(StringComparer.Ordinal)
    {
        ["privileged"] = ("privileged", ServiceOptions.Privileged.Label),
        ["devices"] = ("devices", ServiceOptions.Devices.Label),
        ["host-pid"] = ("pid", ServiceOptions.HostPid.Label),
    };

    public static void Omit(StackChanges changes)
    {
        foreach (var service in changes.Services.Where(change => change.Stored is not null))
        {
            var labels = Wire.Strings(service.Desired.Labels);
            var requested = HostAccessSetting.RequiredBy(labels);
            var ignored = HostAccessSetting.Format(IgnoredHostAccess.Of(changes.State, service.Stored!, requested))
                .Split(',', StringSplitOptions.RemoveEmptyEntries).Select(value => Settings[value]).ToList();
            if (ignored.Count == 0)
                continue;
            changes.Kept.Add($"service {service.Name} is deployed without "
                + $"{string.Join(", ", ignored.Select(setting => setting.Key))}, as by the version that created it: "
                + "no eligible node allows this host access. To grant it, start an upgraded node's daemon with "
                + $"{HostAccessSetting.Flag} {HostAccessSetting.Format(requested)}, and deploy again.");
            service.Desired.Labels = labels.RemoveRange(ignored.Select(setting => setting.Label));
        }
    }
}
