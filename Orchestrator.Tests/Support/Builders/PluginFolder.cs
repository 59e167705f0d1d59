namespace Orchestrator.Tests.Support.Builders;

/// <summary>A temporary plugin directory.</summary>
internal sealed class PluginFolder : IDisposable
{
    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    public string Root { get; } = Directory.CreateTempSubdirectory("swarmnet-plugins-").FullName;

    public static string Manifest(string name, string point = "admission", string version = "1.0") => $$"""
        {"name": "{{name}}", "version": "{{version}}", "protocol": 1, "extensionPoints": ["{{point}}"], "command": ["run"],
         "settings": [{"name": "mode", "default": "normal"}, {"name": "token", "secret": true}]}
        """;

    /// <param name="program">null for a plugin whose routes misbehave on request</param>
    /// <returns>the plugin's folder</returns>
    public string Install(string name, string? manifest = null, string? program = null, string programName = "run")
    {
        if (program is null && !File.Exists("/usr/bin/python3"))
            Assert.Ignore("needs python3");
        var folder = Directory.CreateDirectory(Path.Combine(Root, name), Private).FullName;
        Write(programName, program ?? File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Testdata", "plugins", "scripted.py")));
        Write("plugin.json", manifest ?? Manifest(name));
        return folder;

        // Another process copies the file: executing it fails while a concurrent fork holds our descriptor of it.
        void Write(string file, string text)
        {
            var (path, draft) = (Path.Combine(folder, file), Path.Combine(Root, ".draft"));
            if (File.Exists(path) && File.ReadAllText(path) == text)
                return;
            File.WriteAllText(draft, text);
            using var copy = System.Diagnostics.Process.Start("install", ["-m", "700", draft, path]);
            copy.WaitForExit();
        }
    }

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
