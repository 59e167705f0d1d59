using System.Globalization;
using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Services;

/// <summary>Writes the output of <c>service inspect --pretty</c>. A trailing 1 in a call is the indentation.</summary>
internal static class PrettyService
{
    public static void Write(
        TextWriter output, ServiceDto service, Func<string, string> networkNameOf, DateTimeOffset now)
    {
        var text = new PrettyText(output);
        var spec = service.Spec;
        text.Line("ID", service.Id);
        text.Line("Name", spec.Name);
        text.Map("Labels", spec.Labels);
        text.Line("Service Mode", TextFormat.Capitalize(ServiceText.Mode(spec.Mode)));
        text.Line("Replicas", spec.Mode?.Replicated?.Replicas?.ToString(CultureInfo.InvariantCulture), 1);
        if (AutoscaledService.PolicyOf(spec) is { } policy)
            text.Line("Autoscaled", $"from {policy.Min} to {policy.Max} replicas", 1);
        WriteJob(text, service.JobStatus, now);
        WriteOneShot(text, service.OneShot, now);
        WriteUpdate(text, service.UpdateStatus, now);
        WritePlacement(text, spec.TaskTemplate?.Placement);
        WriteRollout(text, "UpdateConfig", spec.UpdateConfig);
        WriteRollout(text, "RollbackConfig", spec.RollbackConfig);
        WriteContainer(text, "ContainerSpec", spec.TaskTemplate?.ContainerSpec);
        WriteResources(text, spec.TaskTemplate?.Resources);
        foreach (var container in spec.TaskTemplate?.Pod?.Containers ?? [])
            WritePodContainer(text, container);
        WriteRestart(text, spec.TaskTemplate?.RestartPolicy);
        text.Line("Log Driver", spec.TaskTemplate?.LogDriver?.Name);
        text.Map("Log Options", spec.TaskTemplate?.LogDriver?.Options);
        text.List("Networks", spec.TaskTemplate?.Networks?.Select(
            network => networkNameOf(network.Target ?? "") + AliasesOf(network)));
        text.Line("Endpoint Mode", spec.EndpointSpec?.Mode);
        text.List("Virtual Addresses", service.Endpoint.VirtualIps?.Where(address => address.Addr is not null).Select(
            address => $"{address.Addr} on {networkNameOf(address.NetworkId ?? "")}"));
        text.Line("Ports", PortFormat.OfService(service));
        text.List("URLs", ServiceUrls.Of(service));
        if (service.Defaults is not null)
            text.Title("Defaults");
        ServiceDefaults.Write(output, " ", service.Defaults);
    }

    private static string AliasesOf(NetworkAttachmentDto network) =>
        network.Aliases is { Count: > 0 } aliases ? $" (as {string.Join(", ", aliases)})" : "";

    private static void WriteJob(PrettyText text, JobStatusDto? job, DateTimeOffset now)
    {
        if (job is null)
            return;
        text.Line("Next Run", job.NextExecution?.UtcDateTime.ToString("u", CultureInfo.InvariantCulture));
        text.List("Runs", job.Runs?.Select(run => $"{run.Number}: {run.Outcome}, started {Ages.Ago(run.StartedAt, now)}"
            + (run.Message is { } reason ? $": {reason}" : "")));
    }

    private static void WriteOneShot(PrettyText text, OneShotDto? oneShot, DateTimeOffset now)
    {
        text.Line("One-Shot", oneShot?.State);
        foreach (var run in oneShot?.Runs ?? [])
            text.Line(
                $"Revision {Numbers.Text(run.Revision)}",
                $"{run.Outcome}{(run.Abandoned ? " (abandoned)" : "")}, requested {Ages.Ago(run.RequestedAt, now)}"
                + (run.Reason is { } reason ? $": {reason}" : ""), 1);
    }

    private static void WriteUpdate(PrettyText text, UpdateStatusDto? update, DateTimeOffset now)
    {
        if (update?.State is null)
            return;
        text.Title("UpdateStatus");
        text.Line("State", update.State, 1);
        text.Line("Started", update.StartedAt is { } started ? Ages.Ago(started, now) : null, 1);
        text.Line("Completed", update.CompletedAt is { } completed ? Ages.Ago(completed, now) : null, 1);
        text.Line("Message", update.Message, 1);
    }

    private static void WritePlacement(PrettyText text, PlacementDto? placement)
    {
        if (placement is not ({ Constraints.Count: > 0 } or { Preferences.Count: > 0 } or { MaxReplicas: > 0 }))
            return;
        text.Title("Placement");
        text.List("Constraints", placement.Constraints, 1);
        text.List("Preferences", placement.Preferences?.Select(
            preference => $"spread={preference.Spread?.SpreadDescriptor}"), 1);
        text.Line(
            "Max Replicas Per Node", placement.MaxReplicas == 0 ? null : Numbers.Text(placement.MaxReplicas), 1);
    }

    private static void WriteRollout(PrettyText text, string title, UpdateConfigDto? config)
    {
        if (config is null)
            return;
        text.Title(title);
        text.Line("Parallelism", config.Parallelism == 0 ? "all" : Numbers.Text(config.Parallelism), 1);
        text.Line("Delay", config.Delay == 0 ? null : DurationSyntax.Format(config.Delay), 1);
        text.Line("On failure", config.FailureAction, 1);
        text.Line("Monitoring Period", config.Monitor == 0 ? null : DurationSyntax.Format(config.Monitor), 1);
        text.Line("Max failure ratio", config.MaxFailureRatio.ToString(CultureInfo.InvariantCulture), 1);
        text.Line("Order", config.Order, 1);
    }

    private static void WritePodContainer(PrettyText text, PodContainerDto container)
    {
        var kind = container.Kind == PodContainerDto.Init ? "Init container" : "Sidecar";
        WriteContainer(text, $"{kind} {container.Name}", container.ContainerSpec);
        text.List("Options", container.Options?.Select(option => $"{option.Key}={option.Value}"), 1);
        if (container.Resources?.Reservations is { } reserved)
            text.List("Reservations", AmountsOf(reserved.NanoCpus, reserved.MemoryBytes, pids: 0), 1);
        if (container.Resources?.Limits is { } limits)
            text.List("Limits", AmountsOf(limits.NanoCpus, limits.MemoryBytes, limits.Pids), 1);
    }

    private static IEnumerable<string> AmountsOf(long nanoCpus, long bytes, long pids)
    {
        if (nanoCpus > 0)
            yield return $"{Amounts.OfCpus(nanoCpus)} CPU";
        if (bytes > 0)
            yield return Amounts.OfBytes(bytes);
        if (pids > 0)
            yield return $"{pids} PIDs";
    }

    private static void WriteContainer(PrettyText text, string title, ContainerSpecDto? container)
    {
        if (container is null)
            return;
        text.Title(title);
        text.Line("Image", container.Image, 1);
        text.Line("Entrypoint", Joined(container.Command), 1);
        text.Line("Args", Joined(container.Args), 1);
        text.List("Env", container.Env, 1);
        text.Line("Hostname", container.Hostname, 1);
        text.Line("Dir", container.Dir, 1);
        text.Line("User", container.User, 1);
        text.Line("Read-only", container.ReadOnly ? "true" : null, 1);
        text.Line("Stop signal", container.StopSignal, 1);
        text.Line("Stop grace period", container.StopGracePeriod is { } grace ? DurationSyntax.Format(grace) : null, 1);
        text.List("Capabilities added", container.CapabilityAdd, 1);
        text.List("Capabilities dropped", container.CapabilityDrop, 1);
        text.Line("No new privileges", container.Privileges?.NoNewPrivileges == true ? "true" : null, 1);
        text.Line("Seccomp", container.Privileges?.Seccomp?.Mode, 1);
        text.Line("AppArmor", container.Privileges?.AppArmor?.Mode, 1);
        if (container.Privileges?.SeLinuxContext is { } label)
            text.Line(
                "SELinux", label.Disable ? "disabled" : $"{label.User}:{label.Role}:{label.Type}:{label.Level}", 1);
        text.Line("Health check", Joined(container.Healthcheck?.Test), 1);
        text.List("Hosts", container.Hosts, 1);
        foreach (var mount in container.Mounts ?? [])
        {
            var type = mount.IsScratch() ? "scratch" : mount.Type;
            text.Line("Mount", $"{type} {mount.Source} -> {mount.Target}{(mount.ReadOnly ? " (read-only)" : "")}", 1);
        }
        WriteFiles(text, "Secret", "/run/secrets/", container.Secrets);
        WriteFiles(text, "Config", "/", container.Configs);
    }

    private static void WriteFiles(PrettyText text, string name, string baseDirectory, IReadOnlyList<INamedFile>? files)
    {
        foreach (var file in files ?? [])
        {
            var target = file.File?.Name ?? "";
            var location = target.StartsWith(PodNames.VariableTarget, StringComparison.Ordinal)
                ? $"${target[PodNames.VariableTarget.Length..]}"
                : $"{(target.StartsWith('/') ? "" : baseDirectory)}{target}";
            text.Line(name, $"{file.Name} -> {location}{(file.Follow == false ? " (pinned to its version)" : "")}", 1);
        }
    }

    private static string? Joined(IReadOnlyList<string>? words) => words is null ? null : string.Join(' ', words);

    private static void WriteResources(PrettyText text, ResourcesDto? resources)
    {
        if (resources?.Reservations is { } reserved && (reserved.NanoCpus > 0 || reserved.MemoryBytes > 0))
            WriteAmounts(text, "Reservations", reserved.NanoCpus, reserved.MemoryBytes);
        if (resources?.Limits is not { } limits
            || (limits.NanoCpus == 0 && limits.MemoryBytes == 0 && limits.Pids == 0))
            return;
        WriteAmounts(text, "Limits", limits.NanoCpus, limits.MemoryBytes);
        text.Line("PIDs", limits.Pids == 0 ? null : limits.Pids.ToString(CultureInfo.InvariantCulture), 1);
    }

    private static void WriteAmounts(PrettyText text, string title, long nanoCpus, long bytes)
    {
        text.Title(title);
        text.Line("CPU", nanoCpus == 0 ? null : Amounts.OfCpus(nanoCpus), 1);
        text.Line("Memory", bytes == 0 ? null : Amounts.OfBytes(bytes), 1);
    }

    private static void WriteRestart(PrettyText text, RestartPolicyDto? policy)
    {
        if (policy is null)
            return;
        text.Title("RestartPolicy");
        text.Line("Condition", policy.Condition, 1);
        text.Line("Delay", policy.Delay is { } delay ? DurationSyntax.Format(delay) : null, 1);
        text.Line("Max attempts", policy.MaxAttempts is { } max and > 0 ? Numbers.Text(max) : null, 1);
        text.Line("Window", policy.Window is { } window and > 0 ? DurationSyntax.Format(window) : null, 1);
    }
}
