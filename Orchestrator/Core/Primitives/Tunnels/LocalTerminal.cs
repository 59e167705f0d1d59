using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Core.Primitives.Tunnels;

public static class LocalTerminal
{
    private const nuint GetWindowSize = 0x5413;
    private const int ApplyNow = 0;

    /// <summary>Larger than <c>struct termios</c> in every C library.</summary>
    private const int SettingsBytes = 256;

    private static readonly (ushort, ushort) Fallback = (80, 24);

    public static bool IsTerminal(int descriptor) => Posix.isatty(descriptor) == 1;

    /// <summary>The size of the first standard stream that has one; otherwise 80 by 24.</summary>
    public static (ushort Columns, ushort Rows) Size()
    {
        if (!OperatingSystem.IsLinux())
            return Console.IsOutputRedirected ? Fallback : ((ushort)Console.WindowWidth, (ushort)Console.WindowHeight);
        var size = new ushort[4];
        foreach (var descriptor in (int[])[1, 0, 2])
            if (LibC.ioctl(descriptor, GetWindowSize, MemoryMarshal.AsBytes(size.AsSpan())) == 0
                && size is [> 0, > 0, ..])
                return (size[1], size[0]);
        return Fallback;
    }

    /// <summary>Passes every key of standard input through unchanged, until the result is disposed.</summary>
    public static IDisposable EnterRawMode()
    {
        var previous = new byte[SettingsBytes];
        if (Posix.tcgetattr(0, previous) < 0)
            throw new IOException($"cannot read the terminal's settings: {Errno.Message}");
        byte[] raw = [.. previous];
        Posix.cfmakeraw(raw);
        _ = Posix.tcsetattr(0, ApplyNow, raw);
        return new RawModeScope(previous);
    }

    private sealed class RawModeScope(byte[] settings) : IDisposable
    {
        public void Dispose() => _ = Posix.tcsetattr(0, ApplyNow, settings);
    }
}
