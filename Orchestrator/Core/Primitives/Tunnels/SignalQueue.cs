using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace Orchestrator.Core.Primitives.Tunnels;

/// <summary>Queues signals of this process, by their Linux numbers, instead of their default actions.</summary>
public sealed class SignalQueue : IDisposable
{
    public const int Interrupt = 2;
    public const int WindowChange = 28;

    private static readonly (PosixSignal Signal, int Number)[] Signals =
    [
        (PosixSignal.SIGHUP, 1), (PosixSignal.SIGINT, Interrupt), (PosixSignal.SIGQUIT, 3), (PosixSignal.SIGTERM, 15),
        (PosixSignal.SIGWINCH, WindowChange),
        ((PosixSignal)(OperatingSystem.IsLinux() ? 10 : 30), 10), // SIGUSR1
        ((PosixSignal)(OperatingSystem.IsLinux() ? 12 : 31), 12), // SIGUSR2
    ];

    private readonly Channel<int> _queue =
        Channel.CreateBounded<int>(new BoundedChannelOptions(64) { FullMode = BoundedChannelFullMode.DropOldest });

    private readonly IDisposable[] _registrations;

    public SignalQueue() => _registrations =
        [.. Signals.Select(signal => PosixSignals.Handle(signal.Signal, () => _queue.Writer.TryWrite(signal.Number)))];

    public ChannelReader<int> Reader => _queue.Reader;

    public void Dispose()
    {
        foreach (var registration in _registrations)
            registration.Dispose();
    }
}
