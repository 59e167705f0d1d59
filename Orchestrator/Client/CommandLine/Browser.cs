using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Text;
using Orchestrator.Client.Credentials;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Client.CommandLine;

internal static class Browser
{
    /// <summary>
    /// The URL contains a secret, and process arguments are visible to all users of the host. The browser therefore
    /// opens a private file that redirects to the URL.
    /// </summary>
    /// <returns>false without a display, or without a program that opens files</returns>
    public static bool Open(string address)
    {
        var folder = PrivateDirectory();
        if (string.IsNullOrEmpty(folder))
            return false;
        var path = Path.Combine(folder, "swarmnet", "page.html");
        var target = WebUtility.HtmlEncode(address);
        var page = $"<!doctype html><meta http-equiv=\"refresh\" content=\"0; url={target}\">"
            + $"<a href=\"{target}\">open</a>";
        try
        {
            SecretFile.Write(path, Encoding.UTF8.GetBytes(page));
            // The browser may outlive this command, and must not write to its terminal or pipes. The shell searches
            // only PATH, whereas .NET would first search the current directory.
            using var shell = ChildProcess.Start(new ProcessStartInfo("/bin/sh",
            [
                "-c", "command -v $1 >/dev/null && { $1 \"$0\" </dev/null >/dev/null 2>&1 & }", path,
                OperatingSystem.IsMacOS() ? "open" : "xdg-open",
            ]));
            shell.WaitForExitAsync(CancellationToken.None).GetAwaiter().GetResult();
            return shell.ExitCode == 0;
        }
        catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <returns>null without a display</returns>
    private static string? PrivateDirectory()
    {
        if (OperatingSystem.IsMacOS())
            return Environment.GetEnvironmentVariable("TMPDIR");
        var display =
            Environment.GetEnvironmentVariable("DISPLAY") ?? Environment.GetEnvironmentVariable("WAYLAND_DISPLAY");
        return string.IsNullOrEmpty(display) ? null : Environment.GetEnvironmentVariable("XDG_RUNTIME_DIR");
    }
}
