using System.Globalization;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

public readonly record struct RequestRate(int Requests, TimeSpan Period);

/// <summary>The <see cref="ServiceOptions"/> for the mesh, and the policies that the gateway shares with it.</summary>
public static class HttpOptions
{
    private const int MaxPorts = 16;

    public static readonly ServiceOption<ImmutableArray<string>> Ports = new(
        "swarmnet.http.port", ItemList("port", text => ParsePort(text) > 0 ? text : null, "port numbers", MaxPorts))
    {
        Flag = "--http-port",
        Help = "Port that serves HTTP or gRPC; calls to it from other services go through the mesh",
    };

    public static readonly ServiceOption<TimeSpan> Timeout = new(
        "swarmnet.http.timeout", Duration("a duration up to 24h,", time => time.TotalHours is >= 0 and <= 24), "0s")
    {
        Flag = "--http-timeout",
        Help = "Time for a task to send its response headers, for each attempt; 0 disables the limit",
    };

    public static readonly ServiceOption<int> Retries = new("swarmnet.http.retries", Count(0, 10), "2")
    {
        Flag = "--http-retries",
        Help = "Retries on other tasks, after a failed connection or a failed idempotent request without a body",
    };

    public static readonly ServiceOption<RequestRate> RateLimit = new(
        "swarmnet.http.rate-limit", new OptionType<RequestRate>("rate", ParseRate))
    {
        Flag = "--http-rate-limit",
        Help = "Requests of each client address or calling service, per node: 100/s, 600/m or 1000/h",
    };

    public static readonly ServiceOption<int> MaxRequests = new("swarmnet.http.max-requests", Count(), "0")
    {
        Flag = "--http-max-requests",
        Help = "Concurrent requests to the service, per node; 0 disables the limit",
    };

    public static readonly ServiceOption<int> EjectAfter = new("swarmnet.http.eject-after", Count(), "5")
    {
        Flag = "--http-eject-after",
        Help = "Consecutive failures after which the circuit breaker ejects a task; 0 disables it",
    };

    public static readonly ServiceOption<TimeSpan> EjectFor = new(
        "swarmnet.http.eject-for", Duration("a duration up to 1h,", time => time.TotalHours is > 0 and <= 1), "30s")
    {
        Flag = "--http-eject-for",
        Help = "Time until an ejected task receives a trial request",
    };

    public static readonly ServiceOption<bool> AccessLog = new("swarmnet.http.access-log", Switch, "true")
    {
        Flag = "--http-access-log",
        Help = "Write the requests for the service to the access log of each node",
    };

    internal static ServiceOption[] All =>
        [Ports, Timeout, Retries, RateLimit, MaxRequests, EjectAfter, EjectFor, AccessLog];

    private static ParsedValue<RequestRate> ParseRate(string text) =>
        text.Split('/') is [var count, var unit] && SecondsOf(unit) is { } seconds
        && int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var requests) && requests > 0
            ? new(new RequestRate(requests, TimeSpan.FromSeconds(seconds)))
            : new(default, "a rate such as 100/s, 600/m or 1000/h");

    private static int? SecondsOf(string unit) => unit switch { "s" => 1, "m" => 60, "h" => 3600, _ => null };
}
