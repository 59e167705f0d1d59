using System.Globalization;
using System.Text;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>The PID file of the network helper, the process that serves the Docker network plugin and DNS.</summary>
/// <param name="StartTicks">distinguishes the helper from a later process with the same PID</param>
/// <param name="ConfigHash">a hash of the binary, router and options; a helper with another hash is replaced</param>
internal sealed record HelperPidFile(int Pid, long StartTicks, string ConfigHash)
{
    internal static HelperPidFile Current(string hash) =>
        new(Environment.ProcessId, ProcFiles.Read(Environment.ProcessId)?.StartTicks ?? 0, hash);

    internal static HelperPidFile? Load(string path) =>
        ProcFiles.TryRead(path).Split('\n') is [var pid, var ticks, var hash, ..]
            && int.TryParse(pid, CultureInfo.InvariantCulture, out var number)
            && long.TryParse(ticks, CultureInfo.InvariantCulture, out var start)
            ? new HelperPidFile(number, start, hash)
            : null;

    internal void Save(string path) => DurableFile.Replace(path, Encoding.UTF8.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"{Pid}\n{StartTicks}\n{ConfigHash}\n")));

    internal bool IsRunning => StartTicks > 0 && ProcFiles.IsAlive(Pid, StartTicks);
}
