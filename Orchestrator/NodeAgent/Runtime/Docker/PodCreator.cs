using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Creates the containers of a pod, which join the namespaces of its pause container.</summary>
internal sealed class PodCreator(EngineClient client)
{
    private readonly PauseImage _image = new(client);

    public async Task<CreatedContainer> CreateAsync(
        ContainerCreator creator, RuntimeTask task, PodRole role, CancellationToken ct)
    {
        if (!role.IsPause)
            return await creator.CreateAsync(InPauseNetwork(task, role), ct);
        await _image.EnsureLoadedAsync(ct);
        try
        {
            return await creator.CreateAsync(WithPauseImage(task), ct);
        }
        catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
        {
            if (!await _image.EnsureLoadedAsync(ct))
                throw;
            throw RuntimeException.Pending($"the image {PauseImage.Name} was just removed", e);
        }
    }

    private static RuntimeTask InPauseNetwork(RuntimeTask task, PodRole role) => PodRole.WithoutNetwork(task) with
    {
        NodeNetwork = $"container:{role.PauseId}",
        NetworkPorts = [],
        // The task has one auth header, but its images may come from several registries.
        RegistryAuth = RegistryCredentials.HeaderFor(task.Container.Image, task.RegistryAuth),
    };

    /// <summary>Defaults to the task ID. Docker would use the container's ID, which cluster DNS cannot find.</summary>
    internal static string HostnameOf(RuntimeTask pause) =>
        pause.Container.Hostname.Length > 0 || pause.Networks.IsEmpty || ContainerMapper.SharesNetwork(pause)
            ? pause.Container.Hostname
            : pause.TaskId.Value;

    private static RuntimeTask WithPauseImage(RuntimeTask pause) => pause with
    {
        Container = pause.Container with
        {
            Image = PauseImage.Name, User = "65535:65535", Init = false, ReadOnly = true, CapabilityDrop = ["ALL"],
            NoNewPrivileges = true, Hostname = HostnameOf(pause),
        },
        LogDriver = new DriverConfig { Name = "none" },
    };
}
