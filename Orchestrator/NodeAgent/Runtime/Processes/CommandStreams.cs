using System.ComponentModel;
using System.Text;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>The terminal or pipes that connect an <see cref="AccessHelper"/> to its command. The helper's file
/// descriptors are closed when its process exits.</summary>
internal sealed class CommandStreams
{
    private const nuint SetWindowSize = 0x5414;
    private const uint SameGroup = uint.MaxValue;

    private readonly string? _terminal;
    private readonly int[] _childFds = [];

    /// <param name="owner">the UID that gets ownership of the streams, so that the command can open
    /// <c>/dev/stdout</c>; null keeps the current user</param>
    internal CommandStreams(bool isTerminal, uint? owner)
    {
        if (isTerminal)
        {
            Input = Check(LibC.posix_openpt(LibC.O_RDWR | LibC.O_NOCTTY | LibC.O_CLOEXEC));
            Outputs = [Input];
            var name = new byte[64];
            Check(LibC.unlockpt(Input));
            Check(-LibC.ptsname_r(Input, name, (nuint)name.Length));
            _terminal = Encoding.ASCII.GetString(name, 0, Array.IndexOf(name, (byte)0));
            if (owner is { } user)
                Check(LibC.lchown(_terminal, user, SameGroup));
            return;
        }
        var (input, output, error) = (Pipe(owner), Pipe(owner), Pipe(owner));
        (Input, Outputs, _childFds) = (input[1], [output[0], error[0]], [input[0], output[1], error[1]]);
    }

    internal int Input { get; }

    /// <summary>Standard output, then standard error unless this is a terminal.</summary>
    internal ImmutableArray<int> Outputs { get; }

    /// <inheritdoc cref="Spawner.Start(ProcessPlan, int, int)"/>
    internal int Start(ProcessPlan command)
    {
        if (_terminal is not null)
            return Spawner.StartOnTerminal(command, _terminal);
        var pid = Spawner.Start(command, _childFds);
        foreach (var end in _childFds)
            _ = LibC.close(end);
        return pid;
    }

    /// <summary>Does nothing for a terminal, where the user signals the end of input with Ctrl-D.</summary>
    internal void CloseInput()
    {
        if (_terminal is null)
            _ = LibC.close(Input);
    }

    internal void Resize(int columns, int rows)
    {
        if (_terminal is not null)
            _ = LibC.ioctl(Input, SetWindowSize, [.. Bytes(rows), .. Bytes(columns), 0, 0, 0, 0]);

        static byte[] Bytes(int count) => BitConverter.GetBytes((ushort)count);
    }

    private static int[] Pipe(uint? owner)
    {
        var ends = new int[2];
        Check(LibC.pipe2(ends, LibC.O_CLOEXEC));
        if (owner is { } user)
            Check(LibC.fchown(ends[0], user, SameGroup));
        return ends;
    }

    private static int Check(int result) => result >= 0
        ? result
        : throw new Win32Exception($"cannot create the command's streams: {Errno.Message}");
}
