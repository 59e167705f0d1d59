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
        foreach (var change in changes)
        {
            if (change.Value is not Service next || !next.Spec.Template.HasMounts())
                continue;
            var old = state.Service(next.Id)?.Spec;
            if (old is not null)
                RejectVolumeReplacedByBind(old, next.Spec);
            if (userAgent != UserAgents.Swarmnet && StackObjects.StackOf(next) is { } stack)
                RejectBindsOverStoredData(state.In(next.Namespace), stack, old, next.Spec);
        }
    }

    private static void RejectBindsOverStoredData(StateSnapshot state, string stack, ServiceSpec? old, ServiceSpec next)
    {
        var oldSources = (old?.Template.AllMounts() ?? []).Select(mount => mount.Source).ToHashSet();
        var newBinds = next.Template.AllMounts()
            .Where(mount => mount.Type == MountType.Bind && !oldSources.Contains(mount.Source)).ToList();
        if (newBinds.Count == 0)
            return;
        var namesInUse = new StackObjects(state, stack).Services.Select(service => service.Spec.Template)
            .SelectMany(template => template.AllSecrets().Where(Uploads.IsUpload).Select(secret => secret.Name)
                .Concat(template.AllMounts().Select(mount => mount.Source))).ToHashSet();
        foreach (var bind in newBinds)
        {
            var uploadTarget = UploadNames.Target + bind.Target.TrimEnd('/'); // a fixed prefix marks an upload
            var upload = old?.Template.AllSecrets().FirstOrDefault(secret => secret.Target == uploadTarget);
            var hidden = upload?.Name ?? CandidateNames(stack, bind.Source).FirstOrDefault(IsStored);
            if (hidden is not null)
                throw StorageException.Conflict($"the bind mount of {bind.Source} would hide the files that stack "
                    + $"{stack} keeps in {hidden}: deploy with swarmnet stack deploy");
        }

        // The name is referenced by a service, or is a volume that has data on some node.
        bool IsStored(string name) =>
            namesInUse.Contains(name) || CurrentCopies.Of(state, EngineNames.Of(next.Namespace, name)).Length > 0;
    }

    /// <summary>The names of the volumes and secrets that could store this path. The client has made the path
    /// absolute, so any of its suffixes may be the relative path in the Compose file.</summary>
    private static IEnumerable<string> CandidateNames(string stack, string source)
    {
        var suffix = "";
        foreach (var part in source.Split('/', StringSplitOptions.RemoveEmptyEntries).Reverse().Take(MaxDepth))
        {
            suffix = $"/{part}{suffix}";
            foreach (var prefix in (string[])[".", "./..", "~"])
            {
                yield return PathNames.VolumeOrSecretOf(stack, prefix + suffix); // a folder's volume, or an upload
                yield return PathNames.FileVolumeOf(stack, prefix + suffix); // a single file's volume
            }
        }
    }

    private static void RejectVolumeReplacedByBind(ServiceSpec old, ServiceSpec next)
    {
        var mounts = next.Template.AllMounts();
        foreach (var volume in old.Template.AllMounts())
            if (volume.Volume?.Labels.GetValueOrDefault(UploadNames.PathLabel) is { } path
                && !mounts.Any(mount => mount.Source == volume.Source)
                && mounts.Any(mount => mount.Type == MountType.Bind && mount.Target.TrimEnd('/') == volume.Target))
                throw StorageException.Conflict($"the data of {path} is in volume {volume.Source}, and a bind mount "
                    + $"at {volume.Target} would hide it: deploy with swarmnet stack deploy. To use the bind mount "
                    + $"instead, first run: swarmnet service rm {old.Name}{Namespaces.Flag(old.Namespace)}");
    }
}
