using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.StoredData;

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

    public static async Task<StackPlan> OmitAsync(Invocation cli, StackPlan plan, CancellationToken ct)
    {
        if (plan.Services.All(service => Requested(service.Spec).Length == 0))
            return plan;
        var stored = (await cli.Api.ListStackServicesAsync(plan.Name, ct))
            .ToDictionary(service => service.Spec.Name ?? "", StringComparer.Ordinal);
        var services = plan.Services.ToBuilder();
        foreach (var (index, service) in plan.Services.Index())
        {
            var requested = Requested(service.Spec);
            if (!stored.TryGetValue(service.Spec.Name!, out var before) || requested.Length == 0
                || requested == Requested(before.Spec))
                continue;
            var ignored = (await cli.Api.GetIgnoredHostAccessAsync(before.Id, requested, ct)).Ignored
                .Select(value => Settings[value]).ToList();
            if (ignored.Count == 0)
                continue;
            cli.Error.WriteLine($"Warning: service {service.Spec.Name} is deployed without "
                + $"{string.Join(", ", ignored.Select(setting => setting.Key))}, as by the version that created it: "
                + "no eligible node allows this host access. To grant it, start an upgraded node's daemon with "
                + $"{HostAccessSetting.Flag} {requested}, and deploy again.");
            var labels = service.Spec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
                .RemoveRange(ignored.Select(setting => setting.Label));
            services[index] = service with { Spec = service.Spec with { Labels = labels } };
        }
        return plan with { Services = services.ToImmutable() };
    }

    private static string Requested(ServiceSpecDto spec) =>
        spec.Labels is null ? "" : HostAccessSetting.Format(HostAccessSetting.RequiredBy(spec.Labels));
}
