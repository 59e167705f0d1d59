using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Translates a <c>post_start</c> hook into a startup probe with a single attempt. That runs once in each new
/// container, and its failure ends the task.</summary>
internal static class ServicePostStart
{
    public const string Key = "post_start";
    public const string Advice = "run the command in the entrypoint";

    public static IEnumerable<KeyValuePair<string, string>> Labels(
        Section service, ServiceDeployment deployment, Stack stack)
    {
        if (!stack.IsCompose)
        {
            service.Ignore(Key, Advice);
            return [];
        }
        var probe = ServiceOptions.Startup;
        if (deployment.Labels?.Keys.Any(probe.HasLabel) == true)
        {
            service.Ignore(Key, "the service has a startup probe: let that run the command");
            return [];
        }
        if (ServiceHooks.SingleCommand(service, Key) is not { } command)
            return [];
        return
        [
            KeyValuePair.Create($"{probe.Prefix}exec", command),
            KeyValuePair.Create($"{probe.Prefix}retries", "1"),
            KeyValuePair.Create($"{probe.Prefix}timeout", "10m"),
        ];
    }
}
