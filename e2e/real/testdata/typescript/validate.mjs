import {compileErrors, validate} from '@readme/openapi-parser';

const result = await validate('openapi.json', {resolve: {external: false}});
if (!result.valid) throw new Error(compileErrors(result));
