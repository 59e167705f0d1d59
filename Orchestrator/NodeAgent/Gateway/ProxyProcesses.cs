using System.Globalization;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Finds the running proxies of a runtime directory by their control sockets.</summary>
internal static class ProxyProcesses
{
    /// <summary>Also removes the sockets of exited proxies, which lack the permission to do so themselves.</summary>
    internal static ImmutableArray<int> In(string directory)
    {
        var running = ImmutableArray.CreateBuilder<int>();
        foreach (var path in Directory.Exists(directory) ? Directory.GetFiles(directory, ProxyFiles.SocketPattern) : [])
            if (int.TryParse(Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture, out var pid)
                && IsRunning(pid, directory))
                running.Add(pid);
            else
                File.Delete(path);
        return running.ToImmutable();
    }

    /// <summary>Checks the command line, because another process may have the id by now.</summary>
    internal static bool IsRunning(int pid, string directory)
    {
        try
        {
            return pid > 0 && File.ReadAllText($"/proc/{pid}/cmdline")
                .Contains($"\0proxy\0{ProxyLaunch.DirectoryArgument(directory)}\0", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }
}
