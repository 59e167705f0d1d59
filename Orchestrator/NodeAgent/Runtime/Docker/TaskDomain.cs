using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Puts a task's full name first on its line of <c>/etc/hosts</c>, for <c>hostname -f</c>.</summary>
internal static class TaskDomain
{
    /// <summary>The kernel refuses a longer domain name, and the container would not start.</summary>
    private const int MaxKernelLength = 64;

    public static void AddTo(Engine.CreateContainerParameters body, RuntimeTask task)
    {
        if (task.Domain.Length == 0 || ContainerMapper.SharesNetwork(task))
            return;
        if (task.Domain.Length <= MaxKernelLength)
            body.Domainname = task.Domain;
        else if (body.Hostname is { Length: > 0 } host && task.AttachmentValues("addr").FirstOrDefault() is { } address)
            body.HostConfig!.ExtraHosts =
                [.. body.HostConfig.ExtraHosts ?? [], $"{host}.{task.Domain} {host}:{address}"];
    }
}
