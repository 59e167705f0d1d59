using Orchestrator.Core.Options;
using Orchestrator.Core.Templating;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The rules for a container that depend on its image's user and entrypoint. Pure.</summary>
internal static class ImageUser
{
    /// <summary>False for most tasks, whose image then need not be inspected.</summary>
    public static bool IsNeeded(RuntimeTask task) =>
        task.Privileges.RunAsNonRoot || ContainerUser.HasOnlyGroup(task.Container.User) || MayRunSecret(task.Container);

    /// <returns>the user to create the container with, so that a tag which moves meanwhile cannot change it</returns>
    /// <exception cref="RuntimeException">Rejected: the container must not run with this image</exception>
    public static string Resolve(RuntimeTask task, Engine.ImageInspectResponse image)
    {
        if (MayRunSecret(task.Container) && image.Config?.Entrypoint is null or [] or [""])
            throw RuntimeException.Rejected(ContainerVariables.SecretProgram);
        var user = ContainerUser.Complete(task.Container.User, image.Config?.User ?? "");
        return task.Privileges.RunAsNonRoot && ContainerUser.RootProblem(user) is { } problem
            ? throw RuntimeException.Rejected(
                $"{ContainerOptions.RunAsNonRoot.Label}: {problem}: set a numeric user other than 0")
            : user;
    }

    /// <summary>The first argument contains a secret, and would be run as the program without an entrypoint.</summary>
    private static bool MayRunSecret(ContainerSpec container) =>
        container.Command.IsEmpty && container.Labels.TryGetValue(HiddenValues.Label, out var label)
        && HiddenValues.Parse(label).Args.Contains(0);
}
