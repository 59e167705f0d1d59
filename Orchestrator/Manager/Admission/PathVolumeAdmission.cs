using Orchestrator.Control.Backups;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Rejects a bind mount that would hide a stack's data. swarmnet stores a relative path (<c>./data</c>) in a
/// volume or an uploaded secret, but Docker's client sends it as a bind mount. Pure.</summary>
internal static class PathVolumeAdmission
{
    private const int MaxDepth = 16;

    public static void Admit(StateSnapshot state, IEnumerable<Change> changes, string userAgent)
    {
        foreach (var next in changes.Select(change => change.Value).OfType<Service>())
        {
            var old = state.Service(next.Id)?.Spec.Template;
            foreach (var bind in next.Spec.Template.AllMounts().Where(mount => mount.Type == MountType.Bind))
            {
                if (old?.AllMounts().FirstOrDefault(mount => mount.Target == bind.Target.TrimEnd('/')
                        && next.Spec.Template.AllMounts().All(kept => kept.Source != mount.Source)) is { } volume
                    && volume.Volume?.Labels.GetValueOrDefault(UploadNames.PathLabel) is { } path)
                    throw StorageException.Conflict($"the data of {path} is in volume {volume.Source}, and a bind "
                        + $"mount at {volume.Target} would hide it: deploy with swarmnet stack deploy. To use the bind "
                        + $"mount instead, first run: swarmnet service rm {next.Spec.Name}"
                        + Namespaces.Flag(next.Namespace));
                if (userAgent != UserAgents.Swarmnet && StackObjects.StackOf(next) is { } stack
                    && old?.AllMounts().Any(mount => mount.Source == bind.Source) != true
                    && HiddenBy(state.In(next.Namespace), stack, old, bind) is { } hidden)
                    throw StorageException.Conflict($"the bind mount of {bind.Source} would hide the files that stack "
                        + $"{stack} keeps in {hidden}: deploy with swarmnet stack deploy");
            }
        }
    }

    /// <returns>an upload or a volume that a service refers to, or a volume with data on some node; or null</returns>
    private static string? HiddenBy(StateSnapshot state, string stack, TaskTemplate? old, Mount bind)
    {
        var namesInUse = new StackObjects(state, stack).Services.Select(service => service.Spec.Template)
            .SelectMany(template => template.AllSecrets().Where(Uploads.IsUpload).Select(secret => secret.Name)
                .Concat(template.AllMounts().Select(mount => mount.Source))).ToHashSet();
        // The client has made the path absolute, so any of its suffixes may be the relative path in the Compose file.
        var parts = bind.Source.Split('/', StringSplitOptions.RemoveEmptyEntries);
        var stored =
            from depth in Enumerable.Range(1, Math.Min(parts.Length, MaxDepth))
            from prefix in (string[])[".", "./..", "~"]
            from name in PathNames.VolumesOf(stack, $"{prefix}/{string.Join('/', parts[^depth..])}")
            where namesInUse.Contains(name) || CurrentCopies.Of(state, EngineNames.Of(state.Scope!, name)).Length > 0
            select name;
        return old?.AllSecrets().FirstOrDefault(one => one.Target == UploadNames.Target + bind.Target.TrimEnd('/'))
            ?.Name ?? stored.FirstOrDefault();
    }
}
