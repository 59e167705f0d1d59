using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Commands.TaskAccess;

internal static class PortForwardCommand
{
    public static CliCommand Build() => new(
        "port-forward", "Forward local TCP ports to ports on a running task's localhost, until Ctrl-C. TASK is a "
        + "service, a slot such as web.2, or a task ID.", TaskAccessCommands.InOwnProcess(RunAsync))
    {
        Examples = ["swarmnet port-forward db 5432", "swarmnet port-forward web.2 8080:80 :9090"],
        Usage = ArgumentSyntax.AtLeast(2, "TASK [LOCAL_PORT:]PORT [[LOCAL_PORT:]PORT...]"),
        Completes = ServiceClient.Kind,
        Flags = [Flag.Text("--address", "Local IP address to listen on (default 127.0.0.1)", "ip")],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var address = cli.Read("--address", cli.Text("--address") ?? "127.0.0.1", IPAddress.Parse);
        var ports = cli.Arguments.Skip(1).Select(ParsePorts).ToList();
        var task = await TaskAccessClient.FindAsync(cli.Api, cli.Arguments[0], ct);
        var listeners = new List<PortListener>();
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        try
        {
            foreach (var (local, _) in ports)
                listeners.Add(Listen(new IPEndPoint(address, local)));
            if (!IPAddress.IsLoopback(address))
                cli.Error.WriteLine($"Warning: every host that reaches {address} can use these ports");
            for (var i = 0; i < ports.Count; i++)
                cli.Out.WriteLine(
                    $"Forwarding {listeners[i].Address} to port {ports[i].Remote} of {task.Name}");
            await cli.Out.FlushAsync(ct);
            Task[] loops =
            [
                .. listeners.Zip(ports, (listener, port) =>
                    listener.RunAsync(relay => ForwardAsync(cli, port.Remote, relay, lifetime.Token), lifetime.Token)),
            ];
            await Task.WhenAny(loops);
            await lifetime.CancelAsync();
            await Task.WhenAll(loops);
            return ExitCode.Ok;
        }
        catch (SocketException e)
        {
            throw new CliException(ExitCode.Failed, $"cannot accept connections: {e.Message}");
        }
        finally
        {
            listeners.ForEach(listener => listener.Dispose());
        }
    }

    /// <summary>An empty local port, or 0, lets the kernel choose one.</summary>
    private static (int Local, int Remote) ParsePorts(string text)
    {
        var parts = text.Split(':', 2);
        return TryParse(parts[^1], out var remote) && remote > 0 && TryParse(parts[0].PadLeft(1, '0'), out var local)
            ? (local, remote)
            : throw CliException.Usage(
                $"\"{text}\" is not a valid TCP port mapping", null, "Use PORT, LOCAL_PORT:PORT or :PORT.");

        static bool TryParse(string part, out ushort port) =>
            ushort.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out port);
    }

    private static PortListener Listen(IPEndPoint address)
    {
        try
        {
            return new PortListener(address);
        }
        catch (SocketException e)
        {
            throw new CliException(
                ExitCode.Failed, $"cannot listen on {address}: {e.Message}", null,
                "Choose another local port with LOCAL_PORT:PORT, or a free one with :PORT.");
        }
    }

    /// <summary>Each connection selects the task again, and its failure affects no other connection.</summary>
    private static async Task ForwardAsync(
        Invocation cli, int port, Func<TaskChannel, Task> relay, CancellationToken ct)
    {
        try
        {
            await using var client = await TaskAccessClient.ConnectAsync(cli.Api, cli.Arguments[0], port, ct);
            await relay(client.Channel);
            await client.Channel.ReceiveAsync(ct); // leaving before the result would discard data that is in flight
        }
        catch (Exception e) when (e is CliException or IOException or SocketException or OperationCanceledException)
        {
            if (!ct.IsCancellationRequested)
                cli.Error.WriteLine($"Warning: a connection to port {port} failed: {e.Message}");
        }
    }
}
