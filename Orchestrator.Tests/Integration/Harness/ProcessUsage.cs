using System.Globalization;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>What the kernel reports about the processes of a lab host.</summary>
internal static class ProcessUsage
{
    /// <summary>The daemon, its network helper and its proxy.</summary>
    public static int[] SwarmnetOf(DaemonProcess daemon)
    {
        var helper = Programs.With($"network-helper {daemon.DataDirectory}").Single();
        var proxyDirectory = Regex.Match(Programs.CommandLine(helper), @"--proxy=(\S+)").Groups[1].Value;
        return [daemon.Pid, .. Programs.With(proxyDirectory)];
    }

    /// <summary>dockerd and containerd.</summary>
    public static int[] EngineOf(Lab lab, int host) =>
        [lab.EnginePid(host), (int)Number(File.ReadAllText($"{lab.Directory}/{host}/exec/containerd/containerd.pid"))];

    /// <summary>User and system time, including that of children that have exited.</summary>
    public static double CpuSeconds(int pid) =>
        File.ReadAllText($"/proc/{pid}/stat").Split(") ")[^1].Split(' ')[11..15].Sum(Number) / 100;

    /// <summary>Waits for the work that follows a request: until the processes use less than a tenth of a core.</summary>
    public static async Task SettleAsync(params int[] processes)
    {
        var (period, limit) = (TimeSpan.FromMilliseconds(500), TimeSpan.FromMinutes(5));
        using var timer = new PeriodicTimer(period);
        for (var waited = TimeSpan.Zero; waited < limit; waited += period)
        {
            var before = processes.Sum(CpuSeconds);
            await timer.WaitForNextTickAsync();
            if (processes.Sum(CpuSeconds) - before < period.TotalSeconds / 10)
                return;
        }
        Assert.Fail($"the processes are still busy after {limit}");
    }

    /// <param name="field">of <c>smaps_rollup</c>, such as Rss, Pss or Anonymous</param>
    public static double Megabytes(int pid, string field) =>
        Number(Regex.Match(File.ReadAllText($"/proc/{pid}/smaps_rollup"), $@"\n{field}: +(\d+)").Groups[1].Value) / 1024;

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);
}
