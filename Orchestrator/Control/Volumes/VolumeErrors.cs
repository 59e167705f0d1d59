using Orchestrator.Control.Backups;
using Orchestrator.Control.Volumes.Paths;

namespace Orchestrator.Control.Volumes;

public static class VolumeErrors
{
    public static StorageException NotFound(string name) =>
        StorageException.Missing($"volume {EngineNames.DisplayName(name)} not found" + (
            PathNames.IsHostPath(EngineNames.DisplayName(name))
                ? ": deploy the service that mounts this path, or see the paths in swarmnet volume ls"
                : ""));

    /// <summary>For a request that needs one volume, but gives a name template with a volume per replica.</summary>
    public static string TemplateProblem(StateSnapshot state, string ns, string template)
    {
        const int MaxNames = 20;
        var names = state.ManagedVolumes.Where(copy => copy.Namespace == ns).Select(copy => copy.DisplayName)
            .Where(name => SlotTemplates.Matches(template, name)).Distinct().ToArray();
        if (names.Length == 0)
            return $"no volume matches the template {template}";
        return $"{template} is a template: name one of its volumes, {ShortList.Of(names, MaxNames)}";
    }

    /// <summary>Throws if a move, backup or restore has locked the volume on any of its nodes.</summary>
    public static void RequireUnlocked(StateSnapshot state, IEnumerable<Volume> copies)
    {
        if (copies.SelectMany(copy => NestedPaths.Around(state, copy).Prepend(copy)).Select(VolumeLocks.ReasonOf)
            .FirstOrDefault(text => text is not null) is { } text)
            throw StorageException.InUse($"{text}: wait until that has finished, or cancel it");
    }
}
