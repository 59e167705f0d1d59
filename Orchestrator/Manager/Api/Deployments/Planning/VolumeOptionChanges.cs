using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>An engine sets a volume's driver, options and labels only when it creates the volume.</summary>
internal static class VolumeOptionChanges
{
    private const string Driver = "driver or driver_opts";

    /// <param name="after">the namespace with the deployment's writes</param>
    /// <exception cref="ApiException">a new or changed mount differs from its existing volume</exception>
    public static async Task RefuseAsync(
        ApiContext api, StackChanges changes, StateSnapshot after, CancellationToken ct)
    {
        var deployed = changes.Deployed.SelectMany(MountsOf).ToLookup(use => use.Name, use => use.Mount);
        var changed =
            from change in changes.Services
            from use in after.ServiceNamed(change.Name) is { } service ? MountsOf(service) : []
            where !deployed[use.Name].Any(old => DifferenceOf(old.Volume!, use.Mount.Volume!) is null)
                && !VolumeWarnings.IsOnNoNode(changes.State, use.Name)
            select (use, change.Planned.Location);
        List<(string?, string)> errors = [];
        foreach (var ((name, mount), location) in changed.DistinctBy(item => item.use.Name))
            if (await FindDifferenceAsync(name, mount.Volume!, deployed[name].FirstOrDefault()?.Volume) is { } option)
                errors.Add((location, $"volume {EngineNames.DisplayName(name)} cannot change its {option}: it exists "
                    + "with other ones"));
        changes.Refuse(
            StatusCodes.Status409Conflict, errors,
            "Undo the change, or give the volume a new name. The old volume keeps its data: to copy it, back it up "
            + "and use swarmnet volume restore --from.");

        async Task<string?> FindDifferenceAsync(string name, VolumeOptions desired, VolumeOptions? old)
        {
            name = CurrentCopies.Of(changes.State, name).FirstOrDefault()?.EngineName ?? name;
            var (found, _) = await api.Engines.OfCluster(changes.Manager)
                .SearchAsync(engine => engine.FindAsync($"/volumes/{Uri.EscapeDataString(name)}", ct), ct);
            var volume = found.Select(one => one.Value).FirstOrDefault();
            // A volume that a user, a move or a restore has created never had the labels of the files.
            var isOwn = volume.Map("Labels").GetValueOrDefault(StackLabels.Namespace) == changes.Stack;
            var actual = (old ?? desired) with { Labels = isOwn ? volume.Map("Labels") : (old ?? desired).Labels };
            // A mount without a driver accepts a user's volume as it is, and a template hides the actual options.
            if ((!isOwn && (desired.Driver ?? old?.Driver) is null)
                || desired.Driver?.Options.Values.Any(value => value.Contains("{{", StringComparison.Ordinal)) == true)
                return DifferenceOf(actual, desired);
            if (volume is not null)
                return DifferenceOf(
                    actual with { Driver = new() { Name = volume.Text("Driver"), Options = volume.Map("Options") } },
                    desired);
            var reported = changes.State.Nodes.Values.Select(node => node.Description.Volumes?.Find(name));
            return reported.FirstOrDefault(one => one is not null) switch // the engine is unreachable
            {
                null => DifferenceOf(actual, desired),
                var one when one.Fingerprint != VolumeDrivers.Fingerprint(desired.Driver)
                    || one.IsLocal != VolumeDrivers.IsLocal(desired.Driver) => Driver,
                _ => DifferenceOf(actual with { Driver = desired.Driver }, desired),
            };
        }
    }

    /// <summary>The volumes of the first replica, except external ones, which state nothing.</summary>
    private static IEnumerable<VolumeMount> MountsOf(Service service) => VolumeMounts.Of(service.Spec, service.Id, 1)
        .Where(use => use.Mount.Volume is { Driver: not null } or { Labels.IsEmpty: false });

    private static string? DifferenceOf(VolumeOptions actual, VolumeOptions desired)
    {
        return !VolumeDrivers.AreSame(actual.Driver, desired.Driver) ? Driver
            : LabelsOf(actual).SequenceEqual(LabelsOf(desired)) ? null : "labels";

        static IEnumerable<KeyValuePair<string, string>> LabelsOf(VolumeOptions options) => options.Labels.Where(
            label => label.Key != StackLabels.Namespace
                && !label.Key.StartsWith(LabelNames.Prefix, StringComparison.Ordinal));
    }
}
