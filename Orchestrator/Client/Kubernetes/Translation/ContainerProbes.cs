using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Writes the probes of a container as options, with Kubernetes' defaults.</summary>
internal static class ContainerProbes
{
    public static void Apply(Field container, ContainerRole role, OptionSet options)
    {
        var startup = container["startupProbe"];
        var startPeriod = 0L;
        // A peer (a further entry of "containers") runs as a sidecar, whose startup probe would delay the main
        // container, which the peer may need. So the probe is only validated, and becomes the liveness start period.
        if (role == ContainerRole.Peer && startup.Exists)
        {
            Add("startup", startup, container, new OptionSet(), 0);
            var (delay, period, _, failures) = Timing(startup);
            startPeriod = Math.Min(delay + (Math.Min(period, ushort.MaxValue) * failures), int.MaxValue);
        }
        else
            Add("startup", startup, container, options, 0);
        Add("ready", container["readinessProbe"], container, options, 0);
        Add("live", container["livenessProbe"], container, options, startPeriod);
    }

    private static (long Delay, long Period, long Timeout, long Failures) Timing(Field probe) =>
        (OrDefault(probe["initialDelaySeconds"], 0), OrDefault(probe["periodSeconds"], 10),
            OrDefault(probe["timeoutSeconds"], 1), OrDefault(probe["failureThreshold"], 3));

    /// <summary>Kubernetes treats 0 as an absent value.</summary>
    private static long OrDefault(Field field, long fallback) => field.Number is > 0 and var number ? number : fallback;

    private static void Add(string name, Field probe, Field container, OptionSet options, long startPeriod)
    {
        if (!probe.Entries.Any())
            return;
        var (exec, http, tcp, grpc) = (probe["exec"], probe["httpGet"], probe["tcpSocket"], probe["grpc"]);
        if (((Field[])[exec, http, tcp, grpc]).Count(handler => handler.Exists) != 1)
        {
            probe.Error("set exactly one of exec, httpGet, tcpSocket and grpc");
            return;
        }
        if (exec.Exists)
            Set("exec", OptionSet.JsonArray(exec["command"].Texts), exec);
        else if (tcp.Exists)
            Set("tcp", $"{Port(tcp, container)}", tcp);
        else if (grpc.Exists)
            Set("grpc", Port(grpc, container) + (grpc["service"].Text is { } service ? $"/{service}" : ""), grpc);
        else
            Set("http", $"{http["scheme"].Text?.ToLowerInvariant() ?? "http"}://localhost:{Port(http, container)}"
                + (http["path"].Text is ['/', ..] path ? path : $"/{http["path"].Text}"), http);
        Set("http-follow-redirects", http.Exists ? "true" : null, http);
        if (http["httpHeaders"].Items is [_, ..] headers)
            Set("http-headers",
                OptionSet.JsonArray(headers.Select(header => $"{header["name"].Text}: {header["value"].Text}")), http);

        var (delay, period, timeout, failures) = Timing(probe);
        Set("interval", OptionSet.Seconds(period), probe["periodSeconds"]);
        Set("timeout", OptionSet.Seconds(timeout), probe["timeoutSeconds"]);
        Set("retries", $"{failures}", probe["failureThreshold"]);
        Set("start-period", OptionSet.Seconds(startPeriod), probe);
        Set("initial-delay", delay > 0 ? OptionSet.Seconds(delay) : null, probe["initialDelaySeconds"]);
        if (probe["successThreshold"] is { Number: > 1 } successes)
        {
            if (name == "ready")
                Set("successes", $"{successes.Number}", successes);
            else
                successes.Error("must be 1, except in a readiness probe");
        }

        void Set(string setting, string? value, Field source) =>
            options.Set($"{LabelNames.Prefix}{name}.{setting}", value, source);
    }

    private static uint Port(Field handler, Field container)
    {
        if (handler["host"].Text is not (null or "localhost" or "127.0.0.1" or "::1"))
            handler["host"].Error("a probe can only reach its own pod: remove the host");
        var port = handler["port"];
        if (Workload.FindPort(port.Text!, container) is { } number)
            return PortNumbers.Checked(number, port);
        port.Error($"the container has no port named {Excerpt.Of(port.Text!)}");
        return 1;
    }
}
