using System.ComponentModel;
using System.Net;
using Orchestrator.Core.Primitives.Firewalls;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Executable.Composition;
using Orchestrator.Manager.Api.Doctor;

namespace Orchestrator.Executable.Doctor;

/// <summary>Compares the rules of ufw and firewalld with what this node needs.</summary>
internal static class FirewallProbe
{
    private static readonly TimeSpan ScriptTimeout = TimeSpan.FromSeconds(20);

    /// <returns>empty if neither is active, or if the rules cannot be read</returns>
    public static async Task<ImmutableArray<FirewallDiagnostics>> ReadAsync(
        RunningNode node, TimeProvider time, CancellationToken ct)
    {
        var required = node.OverlayPorts;
        if (node.Manager is not null && IPEndPoint.TryParse(node.State.ListenAddress, out var listener))
            required = required with { ClusterPort = listener.Port };
        try
        {
            using var shell = ChildProcess.Start(ChildProcess.Piped("/bin/sh", ["-c", ActiveFirewall.Script]));
            var report = await shell.CaptureAsync("", ScriptTimeout, time, ct);
            return
            [
                .. ActiveFirewall.Parse(report?.Output ?? "")
                    .Select(firewall => new FirewallDiagnostics(firewall.Name, firewall.CommandsFor(required))),
            ];
        }
        catch (Win32Exception)
        {
            return [];
        }
    }
}
