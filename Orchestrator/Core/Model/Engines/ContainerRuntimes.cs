using Orchestrator.Core.Options;

namespace Orchestrator.Core.Model;

/// <summary>The OCI runtimes of Docker engines, which nodes list among their plugins. Pure.</summary>
public static class ContainerRuntimes
{
    public const string PluginType = "Runtime";
    public const string DefaultPluginType = "DefaultRuntime";

    /// <summary>The runtimes that the spec's containers name.</summary>
    public static IEnumerable<string> Of(ServiceSpec spec) =>
        spec.Template.Pod is null && !IsolationOptions.Runtime.IsSet(spec)
            ? []
            : spec.ContainerViews().Select(IsolationOptions.Runtime.Of).Where(name => name.Length > 0).Distinct();

    /// <summary>gVisor and Kata Containers cannot join the namespaces of a pod's pause container under Docker.
    /// </summary>
    /// <returns>null if the spec has one container, or no such runtime</returns>
    public static string? SandboxInPod(ServiceSpec spec) =>
        spec.Template.PodContainers().Any() ? Of(spec).FirstOrDefault(IsSandbox) : null;

    /// <summary>An engine does not report what kind a runtime is, so gVisor and Kata Containers are recognized by the
    /// names of their programs.</summary>
    public static bool IsSandbox(string name) =>
        name.Split('.', '-', '_').Any(word => word is "runsc" or "gvisor" or "kata");

    /// <summary>Whether the host's kernel is known to have the containers' sockets. Any other runtime may be a sandbox
    /// with its own network stack.</summary>
    /// <param name="name">empty for a task that runs as a process</param>
    public static bool ShowsSockets(string name) =>
        name is "" or "runc" or "io.containerd.runc.v2" or "crun" or "youki" or "nvidia" or "sysbox-runc";

    public static bool HasRuntime(this Node node, string name) =>
        node.Description.Plugins.Contains($"{PluginType}/{name}");

    public static bool HasDefaultRuntime(this Node node, string name) =>
        node.Description.Plugins.Contains($"{DefaultPluginType}/{name}");

    public static bool IsRuntime(string plugin) => plugin.Split('/')[0] is PluginType or DefaultPluginType;

    public static string InstallAdvice(string name) =>
        $"add {name} to \"runtimes\" in /etc/docker/daemon.json, and reload the engine";
}
