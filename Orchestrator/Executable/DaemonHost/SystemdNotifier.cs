using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Orchestrator.Executable.DaemonHost;

/// <summary>Sends <c>sd_notify(3)</c> datagrams under systemd. A failed send is harmless, and only logged.</summary>
/// <param name="socketPath"><c>NOTIFY_SOCKET</c>: a path or an abstract <c>@name</c>; null or empty disables it</param>
/// <param name="watchdogPeriod"><c>WATCHDOG_USEC</c>; zero = no watchdog</param>
public sealed partial class SystemdNotifier(string? socketPath, TimeSpan watchdogPeriod, TimeProvider time, ILogger log)
{
    private const int MaxStatusLength = 512;

    public static SystemdNotifier FromEnvironment(TimeProvider time, ILogger log) => new(
        Environment.GetEnvironmentVariable("NOTIFY_SOCKET"),
        WatchdogPeriod(
            Environment.GetEnvironmentVariable("WATCHDOG_USEC"),
            Environment.GetEnvironmentVariable("WATCHDOG_PID"),
            Environment.ProcessId),
        time,
        log);

    public bool IsSupervised => socketPath is { Length: > 0 };

    /// <param name="status">one line, as <c>systemctl status</c> shows it</param>
    public void Ready(string status) => Send($"READY=1\nSTATUS={Line(status)}");

    public void Stopping() => Send("STOPPING=1");

    /// <summary>With a watchdog, sends heartbeats until cancelled, so that systemd restarts a broken daemon.</summary>
    public async Task RunWatchdogAsync(Func<bool> isHealthy, CancellationToken ct)
    {
        if (!IsSupervised || watchdogPeriod <= TimeSpan.Zero)
            return;
        using var timer = new PeriodicTimer(watchdogPeriod / 2, time);
        var wasHealthy = true;
        do
        {
            var healthy = isHealthy();
            if (healthy)
                Send("WATCHDOG=1");
            else if (wasHealthy)
                LogUnhealthy(watchdogPeriod);
            wasHealthy = healthy;
        }
        while (await timer.WaitForNextTickAsync(ct));
    }

    /// <summary>Zero unless the watchdog is configured for this process.</summary>
    internal static TimeSpan WatchdogPeriod(string? microseconds, string? pid, int self)
    {
        if (pid is { Length: > 0 } && pid != self.ToString(CultureInfo.InvariantCulture))
            return TimeSpan.Zero;
        return long.TryParse(microseconds, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number > 0
            ? TimeSpan.FromMicroseconds(number)
            : TimeSpan.Zero;
    }

    private void Send(string message)
    {
        if (socketPath is not { Length: > 0 } path)
            return;
        try
        {
            using var socket =
                new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { Blocking = false };
            var address = path[0] == '@' ? "\0" + path[1..] : path;
            socket.SendTo(Encoding.UTF8.GetBytes(message), new UnixDomainSocketEndPoint(address));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            LogSendFailed(message.Split('\n')[0], e.Message);
        }
    }

    /// <summary>Removes line breaks, which would start another message.</summary>
    private static string Line(string text)
    {
        var line = text.ReplaceLineEndings(" ");
        return line.Length <= MaxStatusLength ? line : line[..MaxStatusLength];
    }

    [LoggerMessage(LogLevel.Warning, "Cannot send {Message} to systemd: {Reason}")]
    private partial void LogSendFailed(string message, string reason);

    [LoggerMessage(LogLevel.Critical,
        "The daemon is unhealthy and stopped its watchdog heartbeats. systemd will restart it within {Period}")]
    private partial void LogUnhealthy(TimeSpan period);
}
