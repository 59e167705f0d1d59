using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Keeps a deployment from silently abandoning data when <c>x-swarmnet-semantics</c> is added or removed. A
/// path then changes between an anonymous volume and a named one, and nothing is copied.</summary>
internal sealed class AbandonedData(StackChanges changes)
{
    /// <summary>Also lists the volumes that are new.</summary>
    /// <param name="translation">null without Compose's semantics</param>
    /// <exception cref="ApiException">running tasks would be replaced by ones that start on other data</exception>
    public async Task CheckAsync(ComposeTranslation? translation, CancellationToken ct)
    {
        var losses = new List<(string Service, string Text)>();
        foreach (var change in changes.Services.Where(change => change.Current is not null))
        {
            var texts = translation is null ? Unnamed(change) : await NamedAsync(change, translation, ct);
            if (texts.Count > 0 && HasTasks(change))
                losses.AddRange(texts.Select(text => (change.Name, text)));
            else
                changes.Warnings.AddRange(Warnings(change));
        }
        if (losses.Count > 0)
            throw Refusal(losses);
        var added =
            from change in changes.Services
            from mount in NewVolumes(change)
            select $"{change.Name} {mount.Target} -> {NameOf(mount)}";
        if (added.ToList() is [_, ..] lines)
            changes.Notes.Add(string.Join("\n  ", lines.Prepend("These paths get a volume for each replica N:")));
    }

    private static string NameOf(MountDto mount) =>
        mount.Source!.Replace(ComposeVolumes.Slot, "N", StringComparison.Ordinal);

    /// <summary>A service without tasks, such as a finished one, has no data in use.</summary>
    private bool HasTasks(ServiceChange change) =>
        OneShotMapper.ToDto(changes.State, change.Stored!) is null && change.Current!.Mode?.Replicated?.Replicas != 0;

    /// <summary>The paths whose anonymous volume a named one would replace.</summary>
    private static async Task<List<string>> NamedAsync(
        ServiceChange change, ComposeTranslation translation, CancellationToken ct)
    {
        var old = change.Current!.TaskTemplate!.ContainerSpec!;
        var added = NewVolumes(change).Select(ComposeVolumes.TargetOf).ToList();
        if (added.Count == 0)
            return [];
        // By default, the managers already keep an image's volume under the same name. If the running image cannot
        // be read, it may have any of the new image's paths.
        var declared = change.Current.Labels?.ContainsKey(LabelNames.Semantics) == true
            ? await translation.LookUpAsync(old.Image, change, ct) ?? added
            : [];
        var anonymous = declared.Select(MountSources.Normalize).Except(ComposeVolumes.CoveredTargets(old))
            .Concat((old.Mounts ?? []).Where(ComposeVolumes.IsAnonymous).Select(ComposeVolumes.TargetOf));
        return [.. added.Intersect(anonymous).Select(path => $"{change.Name} has an anonymous volume at {path}")];
    }

    /// <summary>The paths whose named volume an anonymous one would replace.</summary>
    private static List<string> Unnamed(ServiceChange change) =>
        [.. Unmounted(change).Select(mount => $"{change.Name} has {mount.Target} in volume {NameOf(mount)}")];

    private static IEnumerable<string> Warnings(ServiceChange change) => Unmounted(change).Select(mount =>
        $"service {change.Name} no longer has a volume at {mount.Target}: the data in volume {NameOf(mount)} is kept, "
        + "but not mounted");

    /// <summary>Excludes the volumes that the service gets from another one.</summary>
    private static IEnumerable<MountDto> OwnVolumes(ServiceSpecDto? spec) => (spec?.Mounts() ?? []).Where(mount =>
        ComposeVolumes.IsGenerated(mount) && mount.Source!.StartsWith($"{spec!.Name}.", StringComparison.Ordinal));

    private static IEnumerable<MountDto> NewVolumes(ServiceChange change) => OwnVolumes(change.Desired)
        .ExceptBy(OwnVolumes(change.Current).Select(old => old.Source), mount => mount.Source);

    /// <summary><see cref="RenamedData"/> warns if another volume takes the place.</summary>
    private static IEnumerable<MountDto> Unmounted(ServiceChange change) => OwnVolumes(change.Current!)
        .Where(old => change.Desired.Mounts().All(mount => mount.Source != old.Source
            && (ComposeVolumes.IsAnonymous(mount) || ComposeVolumes.TargetOf(mount) != ComposeVolumes.TargetOf(old))));

    private ApiException Refusal(List<(string Service, string Text)> losses)
    {
        var remove = $"swarmnet service rm {string.Join(' ', losses.Select(loss => loss.Service).Distinct())}";
        var isAdded = changes.IsCompose;
        return changes.Refusal(
            StatusCodes.Status409Conflict,
            $"{(isAdded ? "with" : "without")} x-swarmnet-semantics: compose, running services would start on empty "
            + "volumes",
            losses.Select(loss => loss.Text),
            isAdded
                ? $"Copy out the data that you need, with a dump or swarmnet cp. Then run {remove}, and deploy again."
                : $"Add the key again, or its file with -c. To start empty, delete those volumes with swarmnet "
                    + $"volume rm after you run: {remove}");
    }
}
