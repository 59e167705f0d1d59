using System.Runtime.InteropServices;

namespace Orchestrator.Primitives.Tunnels;

/// <summary>The terminal of this process.</summary>
internal static partial class LocalTerminal
{
    private const nuint GetWindowSize = 0x5413;
    private const int ApplyNow = 0;

    /// <summary>Larger than <c>struct termios</c> in every C library.</summary>
    private const int SettingsBytes = 256;

    public static bool IsTerminal(int descriptor) => IsAtty(descriptor) == 1;

    /// <summary>Of the first standard stream that has a size; otherwise 80 by 24.</summary>
    public static (ushort Columns, ushort Rows) Size()
    {
        var size = new ushort[4];
        foreach (var descriptor in (int[])[1, 0, 2])
            if (Control(descriptor, GetWindowSize, size) == 0 && size is [> 0, > 0, ..])
                return (size[1], size[0]);
        return (80, 24);
    }

    /// <summary>Passes every key of standard input through unchanged, until the result is disposed.</summary>
    public static IDisposable EnterRawMode()
    {
        var previous = new byte[SettingsBytes];
        if (GetSettings(0, previous) < 0)
            throw new IOException($"cannot read the terminal's settings: {Marshal.GetLastPInvokeErrorMessage()}");
        byte[] raw = [.. previous];
        MakeRaw(raw);
        _ = SetSettings(0, ApplyNow, raw);
        return new Restoration(previous);
    }

    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsAtty(int descriptor);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(int descriptor, nuint request, [Out] ushort[] size);

    [LibraryImport("libc", EntryPoint = "tcgetattr", SetLastError = true)]
    private static partial int GetSettings(int descriptor, [Out] byte[] settings);

    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    private static partial int SetSettings(int descriptor, int when, byte[] settings);

    [LibraryImport("libc", EntryPoint = "cfmakeraw")]
    private static partial void MakeRaw([In, Out] byte[] settings);

    private sealed class Restoration(byte[] settings) : IDisposable
    {
        public void Dispose() => _ = SetSettings(0, ApplyNow, settings);
    }
}
