using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class EngineSecurity
{
    public static Engine.CreateContainerParameters AddTo(Engine.CreateContainerParameters body, RuntimeTask task)
    {
        var (host, privileges) = (body.HostConfig!, task.Privileges);
        host.SecurityOpt = Options(task).ToList() is { Count: > 0 } options ? options : null;
        host.Privileged = privileges.Privileged;
        if (privileges.Runtime.Length > 0)
            host.Runtime = privileges.Runtime;
        if (task.Pod is { } role)
            host.IpcMode = role.IsPause ? "shareable" : $"container:{role.PauseId}";
        if (task.Pod is { SharesPid: true })
            host.PidMode = host.IpcMode;
        if (privileges.HostPid)
            host.PidMode = "host";
        foreach (var (source, target, permissions) in privileges.Devices)
            host.Devices!.Add(new() { PathOnHost = source, PathInContainer = target, CgroupPermissions = permissions });
        // Scratch volumes are like emptyDir. They use HostConfig.Binds, because HostConfig.Mounts can neither relabel a
        // directory for SELinux ("z") nor have a source that does not exist yet.
        foreach (var mount in task.Scratch)
            host.Binds = [.. host.Binds ?? [], $"{mount.Source}:{mount.Target}:{(mount.ReadOnly ? "ro" : "rw")},z"];
        if (privileges.ServiceAccount is { } account)
        {
            host.Binds = [.. host.Binds ?? [], $"{account.FilesPath}:{ServiceAccountFolder.MountPoint}:ro,z"];
            var declared = task.Container.Env.Select(NameOf).ToHashSet(StringComparer.Ordinal);
            body.Env =
            [
                .. account.Variables(ServiceAccountFolder.MountPoint).Where(entry => !declared.Contains(NameOf(entry))),
                .. task.Container.Env,
            ];
        }

        // The agent later connects the networks in this label, so a restricted task must not inherit it from its image.
        if (privileges.Restrictions != HostRestrictions.None)
            body.Labels![LabelNames.PendingNetworks] = "{}";
        return body;
    }

    /// <summary>Inspects existing volumes, because an engine mounts them with their original options.</summary>
    /// <exception cref="RuntimeException">Rejected: such a volume would give a restricted task host access</exception>
    public static async Task RequireSafeVolumesAsync(
        EngineClient client, RuntimeTask task, IReadOnlyList<SharedContainer> sources, CancellationToken ct)
    {
        if (!task.Privileges.Restrictions.HasFlag(HostRestrictions.NoHostVolumes))
            return;
        foreach (var mount in task.Container.Mounts.Where(one => one is { Type: MountType.Volume, Source.Length: > 0 }))
            // Templates are expanded only here, after the API has validated the name.
            if (mount.Source.Contains('/', StringComparison.Ordinal) || !await IsSafeAsync(client, mount.Source, ct))
                throw RuntimeException.Rejected(
                    $"volume {mount.Source} on this node is a path, a device or a plugin's volume, and the service's "
                    + "author lacks the permission \"use host-mount\": use another volume name");
        foreach (var (dependency, _, mounts) in sources.Where(source => source.Dependency.Volumes))
            foreach (var mount in mounts.Where(one => one.Type == "volume"))
                if (mount.Name is not { } name || !await IsSafeAsync(client, name, ct))
                    throw RuntimeException.Rejected(
                        $"volume {mount.Name} of {dependency.Service} is a path, a device or a plugin's volume, and "
                        + "this service's author lacks the permission \"use host-mount\": remove --volumes-from");
    }

    /// <summary>Adds a notice to the task if the engine ignores its AppArmor or SELinux settings.</summary>
    public static async Task ReportIgnoredProfilesAsync(EngineClient client, RuntimeTask task, CancellationToken ct)
    {
        var profiles = task.Container.Profiles;
        var appArmor = task.Privileges.AppArmorProfile.Length > 0 || profiles?.AppArmor == AppArmorMode.Default;
        var seLinux = profiles?.SeLinux is { Disable: false };
        if (!appArmor && !seLinux)
            return;
        var info = await client.GetInfoAsync(ct);
        var ignored = string.Join(" and ", Missing(appArmor, "AppArmor").Concat(Missing(seLinux, "SELinux")));
        if (ignored.Length > 0)
            task.Notify($"the {ignored} settings have no effect: the engine on this node does not support them");

        IEnumerable<string> Missing(bool isUsed, string module) => isUsed && !(info.SecurityOptions ?? []).Any(
            option => option.StartsWith($"name={module}", StringComparison.OrdinalIgnoreCase)) ? [module] : [];
    }

    /// <summary>A missing volume is safe.</summary>
    private static async Task<bool> IsSafeAsync(EngineClient client, string name, CancellationToken ct) =>
        await client.FindVolumeAsync(name, ct) is null or { Driver: "local", Options: null or { Count: 0 } };

    private static string NameOf(string variable) => variable.Split('=', 2)[0];

    private static IEnumerable<string> Options(RuntimeTask task)
    {
        var profiles = task.Container.Profiles;
        if (task.Container.NoNewPrivileges)
            yield return "no-new-privileges";
        if (profiles?.Seccomp is SeccompMode.Unconfined or SeccompMode.Custom)
            yield return $"seccomp={(profiles.Seccomp == SeccompMode.Custom ? profiles.SeccompProfile : "unconfined")}";
        if (profiles?.AppArmor == AppArmorMode.Disabled)
            yield return "apparmor=unconfined";
        if (task.Privileges.AppArmorProfile.Length > 0)
            yield return $"apparmor={task.Privileges.AppArmorProfile}";
        if (profiles?.SeLinux is not { } label)
            yield break;
        if (label.Disable)
            yield return "label=disable";
        (string Name, string Value)[] parts =
            [("user", label.User), ("role", label.Role), ("type", label.Type), ("level", label.Level)];
        foreach (var (name, value) in parts.Where(part => part.Value.Length > 0))
            yield return $"label={name}:{value}";
    }
}
