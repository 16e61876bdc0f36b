package xcron.client;

/** Runs the same checks on the classes and the public-api.txt of this artifact. */
public class SpringApiTest extends PublicApiTest {
}
