namespace Orchestrator.Core.Images;

/// <summary>The commands that set the tag of an image on the nodes.</summary>
public static class TagOrigins
{
    /// <summary><c>stack deploy --build</c>.</summary>
    public const string Build = "build";

    /// <summary><c>image push</c>.</summary>
    public const string Push = "push";
}
