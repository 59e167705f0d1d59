using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Copies the task's stdout and stderr to its log. A single thread roughly preserves their order.</summary>
internal sealed class OutputPump : IDisposable
{
    /// <summary>A process that survived the kill may hold the pipes open forever, so draining is bounded.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private readonly TaskLogWriter _log;
    private readonly int[] _stdout = Pipe();
    private readonly int[] _stderr = Pipe();
    private readonly Thread _thread;

    internal OutputPump(TaskLogWriter log)
    {
        _log = log;
        _thread = new Thread(Pump, 128 << 10) { IsBackground = true };
    }

    /// <summary>The write ends of the pipes.</summary>
    internal int Stdout => _stdout[1];
    internal int Stderr => _stderr[1];

    /// <summary>Closes the shim's write ends, so that the pipes reach EOF when the task exits.</summary>
    internal void Start()
    {
        _ = LibC.close(Stdout);
        _ = LibC.close(Stderr);
        _thread.Start();
    }

    internal void Finish() => _thread.Join(DrainTimeout);

    public void Dispose()
    {
        // A running pump means an unkillable process holds the pipes. They are closed when the shim exits.
        if (_thread.IsAlive)
            return;
        _ = LibC.close(_stdout[0]);
        _ = LibC.close(_stderr[0]);
    }

    private void Pump()
    {
        var buffer = new byte[16 << 10];
        PollFd[] fds = [PollForInput(_stdout[0]), PollForInput(_stderr[0])];
        while (fds[0].Fd >= 0 || fds[1].Fd >= 0)
        {
            if (Posix.poll(fds, 2, -1) < 0)
                continue;
            Transfer(ref fds[0], LogStream.Stdout, buffer);
            Transfer(ref fds[1], LogStream.Stderr, buffer);
        }

        _log.Finish();
    }

    /// <summary><c>poll</c> ignores a negative descriptor.</summary>
    private void Transfer(ref PollFd source, LogStream stream, byte[] buffer)
    {
        if (source.Fd < 0 || source.Returned == 0)
            return;
        var count = Posix.read(source.Fd, buffer, buffer.Length);
        if (count > 0)
            _log.Append(stream, buffer.AsSpan(0, (int)count));
        else if (count == 0 || Errno.Last != Errno.EINTR)
            source.Fd = -1;
    }

    private static PollFd PollForInput(int fd) => new() { Fd = fd, Events = Posix.POLLIN };

    private static int[] Pipe()
    {
        var ends = new int[2];
        if (LibC.pipe2(ends, LibC.O_CLOEXEC) != 0)
            throw new Win32Exception(Errno.Last);
        return ends;
    }
}
