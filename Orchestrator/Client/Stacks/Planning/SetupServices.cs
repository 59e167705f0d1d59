namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Guesses which services are setup steps that Swarm mode's default would repeat. It only warns.</summary>
internal static class SetupServices
{
    private static readonly string[] KeysOfServers = ["restart", "deploy", "ports", "expose", "healthcheck"];

    /// <summary>The part of the hint that suggests Compose's semantics.</summary>
    public static string Difference(string service) => $"{service} is restarted even after an exit with 0";

    /// <summary>A file that states <c>restart</c> for its servers omits it on purpose.</summary>
    public static void Warn(Stack stack)
    {
        var services = stack.Services.Enabled;
        if (!services.Values.Any(service => service.Text("restart") is "always" or "unless-stopped"))
            return;
        var dependencies = services.Values.SelectMany(service => service.Children(ServiceOrder.DependsOn))
            .Select(dependency => dependency.Key).ToHashSet();
        foreach (var (key, service) in services.Where(entry => !dependencies.Contains(entry.Key)))
            if ((service.Has("command") || service.Has("entrypoint")) && !KeysOfServers.Any(service.Has))
                service.Problems.Warning(
                    service.Location, service.Path, "without restart, it is restarted even after an exit with 0",
                    Difference(stack.Naming.HostNameOf(key)));
    }
}
