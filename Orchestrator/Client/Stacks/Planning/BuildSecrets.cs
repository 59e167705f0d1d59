using System.Text;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Translates the <c>secrets</c> of a build. Their values stay out of the command line.</summary>
internal sealed class BuildSecrets(Stack stack)
{
    /// <inheritdoc cref="PlannedBuild.Variables"/>
    public Dictionary<string, string> Variables { get; } = new(StringComparer.Ordinal);

    public IEnumerable<string> Flags(Section build)
    {
        foreach (var item in build.Items(StackContents.Secrets))
        {
            var options = item is YamlText ? null : build.Of(item, build.PathOf(StackContents.Secrets));
            var key = (item as YamlText)?.Text ?? options?.Text("source") ?? "";
            var id = options?.Text("target") ?? key;
            foreach (var ignored in (string[])["uid", "gid", "mode"])
                options?.Ignore(ignored, "set it in the RUN --mount of the Dockerfile");
            options?.ReportUnknownKeys();
            if (stack.Secrets.UseInBuild(key) is not (var path, var data))
            {
                build.Error(StackContents.Secrets, $"\"{Excerpt.Of(key)}\" is not a top-level secret with a file or "
                    + "an environment variable", item.Location);
                continue;
            }
            var variable = $"SWARMNET_BUILD_SECRET_{Variables.Count}";
            if (path is null)
                Variables[variable] = Encoding.UTF8.GetString(data.Span);
            yield return $"--secret={Field("id", id)},{(path is null ? Field("env", variable) : Field("src", path))}";
        }
    }

    /// <summary>The flag's value is a line of CSV.</summary>
    private static string Field(string name, string value) => value.AsSpan().ContainsAny(',', '"')
        ? $"\"{name}={value.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
        : $"{name}={value}";
}
