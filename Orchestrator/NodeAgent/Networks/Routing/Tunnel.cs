using System.Net;
using System.Text;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>
/// The host's end of the encrypted ways to other nodes. Its key is made here and never leaves the host.
/// </summary>
internal sealed class Tunnel(NetworkPrograms programs, NodeNetworkSettings settings)
{
    private static readonly ImmutableArray<string> Ip = ["ip", "-batch", "-"];

    private string KeyFile => Path.Combine(settings.Directory, "wireguard");

    private string ReadKey() => Encoding.ASCII.GetString(settings.ReadSecret(KeyFile));

    /// <returns>empty when this host cannot encrypt</returns>
    internal async Task<string> PublicKeyAsync(CancellationToken ct)
    {
        if (!ProgramFiles.Has("wg") || !await HasWireGuardAsync(ct))
            return "";
        if (!File.Exists(KeyFile))
        {
            var key = await programs.RunAsync("", ["wg", "genkey"], "", ct);
            Directory.CreateDirectory(settings.Directory);
            settings.WriteSecret(KeyFile, Encoding.ASCII.GetBytes(key));
        }
        return (await programs.RunAsync("", ["wg", "pubkey"], ReadKey(), ct)).Trim();
    }

    /// <summary>Fits it to the nodes that there are.</summary>
    /// <param name="local">this node's address for the traffic between nodes</param>
    /// <param name="mtu">longest packet that leaves the host as one</param>
    /// <param name="devices">that the host has</param>
    internal async Task ApplyAsync(
        NetworkView view, IPAddress local, int mtu, ImmutableArray<HostDevice> devices, CancellationToken ct)
    {
        var exists = devices.Any(device => device.Name == settings.TunnelDevice);
        if (!DataPlan.Encrypts(view))
        {
            if (exists)
                await RemoveAsync(ct);
            return;
        }
        if (!exists)
            await MakeAsync(ct);
        var configuration = DataPlan.Configuration(view, ReadKey().Trim());
        await programs.RunAsync(
            settings.HostSpace, ["wg", "syncconf", settings.TunnelDevice, "/dev/stdin"], configuration, ct);
        var own = DataPlan.InnerAddress(view.Self, local.AddressFamily);
        await programs.RunAsync(settings.HostSpace, Ip, $"""
            addr replace {own} dev {settings.TunnelDevice}
            link set {settings.TunnelDevice} mtu {mtu - DataPlan.Overhead} up

            """ + DataPlan.Routes(view, settings.TunnelDevice), ct);

        // What comes out of it has the nodes' addresses, which other devices lead to.
        await programs.RunAsync(
            settings.HostSpace, ["sh", "-c", "echo 2 >\"/proc/sys/net/ipv4/conf/$0/rp_filter\"", settings.TunnelDevice],
            "", ct);
    }

    internal Task RemoveAsync(CancellationToken ct) =>
        programs.RunAsync(settings.HostSpace, ["ip", "link", "del", settings.TunnelDevice], "", ct);

    private async Task MakeAsync(CancellationToken ct)
    {
        if (settings.WireGuardProgram.Length == 0)
            await programs.RunAsync(
                settings.HostSpace, ["ip", "link", "add", settings.TunnelDevice, "type", "wireguard"], "", ct);
        else
            await programs.RunAsync(
                settings.HostSpace,
                [
                    "sh", "-c", "exec \"$0\" \"$1\" </dev/null >/dev/null 2>&1",
                    settings.WireGuardProgram, settings.TunnelDevice,
                ], "", ct);
    }

    /// <summary>Asked in a namespace that ends with the command.</summary>
    private async Task<bool> HasWireGuardAsync(CancellationToken ct)
    {
        if (settings.WireGuardProgram.Length > 0)
            return File.Exists(settings.WireGuardProgram);
        try
        {
            await programs.RunAsync(
                "", ["unshare", "--net", "--", "ip", "link", "add", "wg0", "type", "wireguard"], "", ct);
            return true;
        }
        catch (NetworkException)
        {
            return false;
        }
    }
}
