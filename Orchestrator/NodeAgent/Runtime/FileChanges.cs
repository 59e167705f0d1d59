using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Waits for the next write to open files, so that a quiet log costs no CPU time. Thread-safe.</summary>
/// <remarks>A <see cref="FileSystemWatcher"/> would need a thread and one of the user's 128 inotify instances for each
/// folder, and would report every write of a busy log.</remarks>
internal sealed class FileChanges : IAsyncDisposable
{
    /// <summary>Of <c>struct inotify_event</c>, which has no name in the events of a file.</summary>
    private const int EventBytes = 16;

    private readonly Lock _lock = new();
    private readonly Dictionary<int, TaskCompletionSource> _watches = [];
    private Socket? _events;
    private Task _reading = Task.CompletedTask;

    /// <returns>completes when the file is next written, renamed or deleted; null if the host has no watch left
    /// </returns>
    public Task? Next(SafeFileHandle file)
    {
        lock (_lock)
        {
            if (_events is null && LibC.inotify_init1(LibC.O_CLOEXEC) is >= 0 and var instance)
                _reading = ReadAsync(_events = new(new SafeSocketHandle(instance, ownsHandle: true)));
            if (_reading.IsCompleted)
                return null;
            var watch = LibC.inotify_add_watch(
                _events!.SafeHandle, $"/proc/self/fd/{file.DangerousGetHandle()}",
                LibC.IN_MODIFY | LibC.IN_MOVE_SELF | LibC.IN_ONESHOT);
            return watch < 0
                ? null
                : _watches.GetOrAdd(watch, _ => new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_lock)
            _events?.Dispose();
        await _reading;
    }

    private async Task ReadAsync(Socket events)
    {
        await Task.Yield();
        var buffer = new byte[64 * EventBytes];
        try
        {
            while (await events.ReceiveAsync(buffer) is > 0 and var count)
                for (var at = 0; at < count; at += EventBytes)
                    Complete(MemoryMarshal.Read<int>(buffer.AsSpan(at)));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The instance is closed. Later callers poll.
        }
        Complete(-1);
    }

    /// <param name="watch">-1, as after an overflow of the kernel's queue, completes all watches</param>
    private void Complete(int watch)
    {
        lock (_lock)
            foreach (var one in watch < 0 ? [.. _watches.Keys] : (int[])[watch])
                if (_watches.Remove(one, out var waiting))
                    waiting.SetResult();
    }
}
