using System.Globalization;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Decides what follows the exit of a service's task, or the failure of its health check.</summary>
/// <param name="isOneShot">another service awaits its completion, or its labels say so</param>
internal sealed class ServiceRestart(Section service, ServiceDeployment deployment, bool isOneShot, bool isCompose)
{
    private const string Never = "none";
    private const string OnFailure = "on-failure";
    private const string Always = "any";

    /// <summary>Null for Swarm mode's default, which restarts a task after any exit.</summary>
    public RestartPolicyDto? Policy => field ??= Resolve();

    private bool IsJob => deployment.Mode() is { ReplicatedJob: not null } or { GlobalJob: not null };

    public IEnumerable<KeyValuePair<string, string>> Labels()
    {
        if (!isCompose)
            yield break;
        // The image may have a health check, even if the file has none.
        yield return KeyValuePair.Create(ServiceOptions.KeepsUnhealthy.Label, "keep");
        var canFinish = IsJob
            ? isOneShot && !HasLabel(ServiceOptions.Schedule)
            : Policy?.Condition is Never or OnFailure;
        if (canFinish)
            yield return KeyValuePair.Create(ServiceOptions.Run.Label, isOneShot ? "every-release" : "if-finished");
    }

    public void WarnIfUnhealthyTaskStaysDown(ServiceSpecDto spec)
    {
        var hasCheck = spec.TaskTemplate!.ContainerSpec!.Healthcheck?.Test is [not "NONE", ..];
        if (hasCheck && Policy?.Condition == Never && !isOneShot && !ServiceOptions.KeepsUnhealthy.Read(spec.Labels))
            service.Problems.Warning(
                service.LocationOf("healthcheck"), service.PathOf("healthcheck"),
                "an unhealthy task is stopped, and this restart policy does not replace it: use restart: on-failure",
                difference: $"{spec.Name} stays down once it is unhealthy");
    }

    private RestartPolicyDto? Resolve()
    {
        var stated = Stated();
        if (IsJob)
            return stated;
        if (isOneShot)
            return OfOneShot(stated);
        // Compose restarts nothing by default. Here, only an exit with 0 is final, so that a server survives a reboot.
        var finishes = isCompose || HasLabel(ServiceOptions.Run);
        return finishes && stated is null ? new RestartPolicyDto { Condition = OnFailure } : stated;
    }

    /// <summary>The default policy would restart a one-shot forever.</summary>
    private RestartPolicyDto OfOneShot(RestartPolicyDto? stated)
    {
        if (stated is null)
            return new RestartPolicyDto { Condition = Never };
        if (stated.Condition == Always && !HasLabel(ServiceOptions.Run)) // refused otherwise
            service.Warning(deployment.Deploy.Has("restart_policy") ? "deploy" : "restart", "another service waits for "
                + "this one to complete, but it is restarted after every run: use the restart condition on-failure");
        return stated with { Condition = stated.Condition ?? OnFailure };
    }

    private RestartPolicyDto? Stated()
    {
        var shortForm = service.Read("restart", ParseShort);
        var longForm = deployment.Deploy.ReadChild("restart_policy", policy => new RestartPolicyDto
        {
            Condition = policy.Choice("condition", Never, OnFailure, Always),
            Delay = policy.Duration("delay"),
            MaxAttempts = policy.Count("max_attempts"),
            Window = policy.Duration("window"),
        });
        if (longForm is not null || shortForm is not { } simple)
            return longForm;
        return new RestartPolicyDto { Condition = simple.Condition, MaxAttempts = simple.Attempts };
    }

    private bool HasLabel(ServiceOption option) => deployment.Labels?.ContainsKey(option.Label) == true;

    private static ShortRestart ParseShort(string text) => text.Split(':') switch
    {
        ["no" or "false"] => new ShortRestart(Never, null),
        ["always" or "unless-stopped"] => new ShortRestart(Always, null),
        [OnFailure] => new ShortRestart(OnFailure, null),
        [OnFailure, var max]
            when ulong.TryParse(max, NumberStyles.None, CultureInfo.InvariantCulture, out var attempts) =>
            new ShortRestart(OnFailure, attempts),
        _ => throw new FormatException("expected no, always, unless-stopped, on-failure or on-failure:3"),
    };

    private readonly record struct ShortRestart(string Condition, ulong? Attempts);
}
