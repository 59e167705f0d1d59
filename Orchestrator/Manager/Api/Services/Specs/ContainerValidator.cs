using System.Net;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Templating;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class ContainerValidator
{
    private const int MaxOomScore = 1000;
    private static readonly TimeSpan MinHealthDuration = TimeSpan.FromMilliseconds(1);

    /// <param name="before">the stored spec; null for a new service</param>
    public static void Check(ContainerSpec spec, ContainerSpec? before)
    {
        Image(spec.Image);
        TextChecks.Labels("ContainerSpec.Labels", spec.Labels, before?.Labels);
        TextChecks.NoNul("ContainerSpec.Command", spec.Command);
        TextChecks.NoNul("ContainerSpec.Args", spec.Args);
        Environment(spec.Env);
        VariableValues.RejectHidden("ContainerSpec.Env", spec.Env, before?.Env ?? []);
        CommandValues.RejectHidden(spec, before);
        Process(spec);
        Host(spec);
        foreach (var name in spec.CapabilityAdd.AddRange(spec.CapabilityDrop))
            TextChecks.Identifier("ContainerSpec.CapabilityAdd and CapabilityDrop", name);
        foreach (var name in spec.Sysctls.Keys)
            TextChecks.Identifier("ContainerSpec.Sysctls", name);
        foreach (var ulimit in spec.Ulimits)
            Limit(ulimit);
        Health(spec.Health);
        MountValidator.Check(spec.Mounts);
        FileReferenceValidator.Check(spec);
        if (TemplateExpander.Validate(spec) is { } problem)
            throw ApiException.Bad($"ContainerSpec: {problem}{LiteralAdvice(spec)}");
    }

    /// <summary>A variable often has a template for the program itself.</summary>
    private static string LiteralAdvice(ContainerSpec spec)
    {
        if (TemplateExpander.Validate(spec with { Env = [] }) is not null)
            return "";
        return """. Write a literal {{ as {{"{{"}}"""
            + (spec.Labels.ContainsKey(StackLabels.Namespace) ? ", or add x-swarmnet-semantics: compose" : "");
    }

    private static void Image(string image)
    {
        if (image.Length == 0)
            throw ApiException.Bad("ContainerSpec: image reference must be provided");
        if (image.Length > Limits.ImageLength || image.Any(c => char.IsWhiteSpace(c) || char.IsControl(c)))
            throw ApiException.Bad("ContainerSpec: image reference is not valid: it contains spaces or control "
                + $"characters or is longer than {Limits.ImageLength} characters");
    }

    private static void Environment(ImmutableArray<string> entries)
    {
        var bytes = 0L;
        foreach (var entry in entries)
        {
            if (entry.Length == 0 || entry[0] == '=')
                throw ApiException.Bad("ContainerSpec.Env: an entry has no name; expected NAME=value");
            TextChecks.NoNul("ContainerSpec.Env", entry);
            bytes += Encoding.UTF8.GetByteCount(entry);
        }
        if (bytes > Limits.EnvironmentBytes)
            throw ApiException.Bad(
                $"ContainerSpec.Env: {bytes} bytes exceed the limit of {Limits.EnvironmentBytes}");
    }

    private static void Process(ContainerSpec spec)
    {
        TextChecks.NoNul("ContainerSpec.User", spec.User);
        TextChecks.NoNul("ContainerSpec.Groups", spec.Groups);
        TextChecks.NoNul("ContainerSpec.Dir", spec.Dir);
        if (spec.Dir.Length > 0 && spec.Dir[0] != '/')
            throw ApiException.Bad($"ContainerSpec.Dir: '{spec.Dir}' is not an absolute path");
        if (spec.StopSignal.Any(c => !char.IsAsciiLetterOrDigit(c) && c is not ('+' or '-')))
            throw ApiException.Bad($"ContainerSpec.StopSignal: '{spec.StopSignal}' is not a valid signal; expected a "
                + "name or number, such as SIGTERM or 15");
        if (spec.OomScoreAdj is < -MaxOomScore or > MaxOomScore)
            throw ApiException.Bad(
                $"ContainerSpec.OomScoreAdj: must be from -{MaxOomScore} to {MaxOomScore}, not {spec.OomScoreAdj}");
    }

    private static void Host(ContainerSpec spec)
    {
        var name = spec.Hostname;
        if (!HasTemplate(name)
            && (name.Length > Limits.HostnameLength || name.Any(c => char.IsWhiteSpace(c) || char.IsControl(c))))
            throw ApiException.Bad($"ContainerSpec.Hostname: '{name}' is not a valid hostname");
        foreach (var line in spec.Hosts)
        {
            var parts = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (parts.Length < 2 || (parts[0] != ContainerSpecDto.HostGateway && !IPAddress.TryParse(parts[0], out _)))
                throw ApiException.Bad(
                    $"ContainerSpec.Hosts: '{line}' is not a valid hosts file entry; expected IP NAME");
        }
        foreach (var server in spec.Dns?.Nameservers ?? [])
            if (!IPAddress.TryParse(server, out _))
                throw ApiException.Bad($"ContainerSpec.DNSConfig.Nameservers: '{server}' is not a valid IP address");
    }

    private static void Limit(Ulimit ulimit)
    {
        TextChecks.Identifier("ContainerSpec.Ulimits: name", ulimit.Name);
        var softIsAbove = ulimit.Hard != -1 && (ulimit.Soft == -1 || ulimit.Soft > ulimit.Hard);
        if (ulimit.Soft < -1 || ulimit.Hard < -1 || softIsAbove)
            throw ApiException.Bad($"ContainerSpec.Ulimits: {ulimit.Name}: the soft limit {ulimit.Soft} must not be "
                + $"above the hard limit {ulimit.Hard} (-1 = unlimited)");
    }

    private static void Health(HealthCheck? health)
    {
        if (health is null)
            return;
        const string field = "ContainerSpec.Healthcheck";
        if (health.Test is not ([] or ["NONE"] or ["CMD", _, ..] or ["CMD-SHELL", _]))
            throw ApiException.Bad(
                $"{field}.Test: expected [\"NONE\"], [\"CMD\", command, arguments…] or [\"CMD-SHELL\", line]");
        TextChecks.NoNul($"{field}.Test", health.Test);
        foreach (var time in (TimeSpan[])[health.Interval, health.Timeout, health.StartPeriod, health.StartInterval])
            if (time > TimeSpan.Zero && time < MinHealthDuration)
                throw ApiException.Bad($"{field}: durations cannot be shorter than 1 ms");
        if (health.Retries < 0)
            throw ApiException.Bad($"{field}.Retries: must be 0 (the default) or more, not {health.Retries}");
    }

    internal static bool HasTemplate(string text) => text.Contains("{{", StringComparison.Ordinal);
}
